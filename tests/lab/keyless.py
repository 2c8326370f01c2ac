#!/usr/bin/env python3
"""A small Sigstore for tests: an authority and a log, made by openssl in the working folder, with their trusted `root.json`.

    keyless.py root
    keyless.py legacy|bundle REPOSITORY@DIGEST IDENTITY ISSUER [--forged]

`--forged` signs the log's answer with another key.
"""
import base64
import hashlib
import json
import pathlib
import subprocess
import sys
import time

from registry import TYPES, registry, split_ref, to_json

BUNDLE = "application/vnd.dev.sigstore.bundle.v0.3+json"
STATEMENT = "application/vnd.in-toto+json"
NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")


def openssl(*words: str, given: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *words], input=given, capture_output=True, check=True).stdout


def text(data: bytes) -> str:
    return base64.b64encode(data).decode()


def sha256(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()


def hashed(data: bytes) -> dict[str, str]:
    return {"algorithm": "sha256", "value": sha256(data).hex()}


def sign(key: str, data: bytes) -> bytes:
    return openssl("dgst", "-sha256", "-sign", key, given=data)


def log_key() -> bytes:
    return openssl("pkey", "-in", "log.key", "-pubout", "-outform", "DER")


def make_root() -> None:
    authority = openssl("req", "-x509", *NEW_KEY, "-keyout", "ca.key", "-subj", "/CN=authority", "-addext", "keyUsage=critical,keyCertSign")
    pathlib.Path("ca.pem").write_bytes(authority)
    openssl("ecparam", "-genkey", "-name", "P-256", "-out", "log.key")
    always = {"start": "2020-01-01T00:00:00Z"}
    pathlib.Path("root.json").write_bytes(to_json({
        "mediaType": "application/vnd.dev.sigstore.trustedroot+json;version=0.1",
        "tlogs": [{"baseUrl": "https://log.example", "hashAlgorithm": "SHA2_256", "logId": {"keyId": text(sha256(log_key()))},
                   "publicKey": {"rawBytes": text(log_key()), "keyDetails": "PKIX_ECDSA_P256_SHA_256", "validFor": always}}],
        "certificateAuthorities": [{"subject": {"organization": "tests", "commonName": "authority"}, "uri": "https://ca.example", "validFor": always,
                                    "certChain": {"certificates": [{"rawBytes": text(openssl("x509", "-outform", "DER", given=authority))}]}}],
    }))


def certificate(identity: str, issuer: str) -> bytes:
    extensions = ["basicConstraints=critical,CA:FALSE", "keyUsage=critical,digitalSignature", "extendedKeyUsage=codeSigning",
                  f"subjectAltName=critical,URI:{identity}", f"1.3.6.1.4.1.57264.1.8=ASN1:UTF8String:{issuer}"]
    return openssl("req", "-x509", *NEW_KEY, "-keyout", "leaf.key", "-subj", "/CN=leaf", "-CA", "ca.pem", "-CAkey", "ca.key", "-days", "1",
                   *(word for one in extensions for word in ("-addext", one)))


def logged(kind: str, spec: object, key: str) -> tuple[dict[str, object], str, bytes]:
    """Returns an entry of the log, the log's promise, and the entry's body."""
    body = to_json({"apiVersion": "0.0.1", "kind": kind, "spec": spec})
    entry = {"body": text(body), "integratedTime": int(time.time()), "logID": sha256(log_key()).hex(), "logIndex": 0}
    return entry, text(sign(key, to_json(entry))), body


def legacy(digest: str, leaf: bytes, key: str) -> tuple[bytes, dict[str, str]]:
    payload = to_json({"critical": {"image": {"docker-manifest-digest": digest}, "type": "cosign container image signature"}})
    signature = text(sign("leaf.key", payload))
    spec = {"data": {"hash": hashed(payload)}, "signature": {"content": signature, "publicKey": {"content": text(leaf)}}}
    entry, promise, _ = logged("hashedrekord", spec, key)
    return payload, {"dev.cosignproject.cosign/signature": signature, "dev.sigstore.cosign/certificate": leaf.decode(),
                     "dev.sigstore.cosign/bundle": json.dumps({"SignedEntryTimestamp": promise, "Payload": entry})}


def bundle(digest: str, leaf: bytes, key: str) -> bytes:
    payload = to_json({"_type": "https://in-toto.io/Statement/v1", "subject": [{"digest": {"sha256": digest[7:]}, "annotations": {}}],
                       "predicateType": "https://sigstore.dev/cosign/sign/v1"})
    signature = text(sign("leaf.key", f"DSSEv1 {len(STATEMENT)} {STATEMENT} {len(payload)} ".encode() + payload))
    envelope = {"payload": text(payload), "payloadType": STATEMENT, "signatures": [{"sig": signature}]}
    spec = {"envelopeHash": hashed(to_json(envelope)), "payloadHash": hashed(payload), "signatures": [{"signature": signature, "verifier": text(leaf)}]}
    entry, promise, body = logged("dsse", spec, key)
    # A tree of one leaf has that leaf's hash as its root.
    top, log = text(sha256(b"\0" + body)), sha256(log_key())
    note = f"log.example - 1\n1\n{top}\n"
    checkpoint = f"{note}\n— log.example {text(log[:4] + sign(key, note.encode()))}\n"
    return to_json({"mediaType": BUNDLE, "dsseEnvelope": envelope, "verificationMaterial": {
        "certificate": {"rawBytes": text(openssl("x509", "-outform", "DER", given=leaf))},
        "tlogEntries": [{"logIndex": "0", "logId": {"keyId": text(log)}, "kindVersion": {"kind": "dsse", "version": "0.0.1"},
                         "integratedTime": str(entry["integratedTime"]), "inclusionPromise": {"signedEntryTimestamp": promise},
                         "inclusionProof": {"logIndex": "0", "rootHash": top, "treeSize": "1", "hashes": [], "checkpoint": {"envelope": checkpoint}},
                         "canonicalizedBody": entry["body"]}]}})


def attach(form: str, image: str, identity: str, issuer: str, forged: str = "") -> None:
    host, repository, digest = split_ref(image)
    to, leaf, key, tag = registry(host), certificate(identity, issuer), "leaf.key" if forged else "log.key", digest.replace(":", "-")
    manifest = {"schemaVersion": 2, "mediaType": TYPES["oci"]["manifest"], "config": to.put_blob(repository, b"{}", "application/vnd.oci.empty.v1+json")}
    if form == "legacy":
        payload, annotations = legacy(digest, leaf, key)
        layer = to.put_blob(repository, payload, "application/vnd.dev.cosign.simplesigning.v1+json")
        to.put_manifest(repository, f"{tag}.sig", {**manifest, "layers": [{**layer, "annotations": annotations}]})
    else:
        referrer = to.put_manifest(repository, None, {**manifest, "layers": [to.put_blob(repository, bundle(digest, leaf, key), BUNDLE)]})
        to.put_manifest(repository, tag, {"schemaVersion": 2, "mediaType": TYPES["oci"]["index"], "manifests": [referrer]})


if __name__ == "__main__":
    if sys.argv[1:] == ["root"]:
        make_root()
    else:
        attach(*sys.argv[1:])
