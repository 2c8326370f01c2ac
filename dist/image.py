#!/usr/bin/env python3
"""Writes a container image that holds one program and nothing else, without an engine: image.py PROGRAM ARCHITECTURE VERSION OUT.
The file is an OCI layout. It also has the `manifest.json` that `docker load` reads before Docker 25."""
import datetime
import hashlib
import io
import json
import os
import sys
import tarfile

TIME = int(os.environ.get("SOURCE_DATE_EPOCH", 0))
OCI = "application/vnd.oci.image."


def tar(entries):
    """Packs entries (name, mode, bytes; none for a folder) in order, without a trace of who packs them, and when."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w", format=tarfile.USTAR_FORMAT) as archive:
        for name, mode, data in entries:
            info = tarfile.TarInfo(name)
            info.mode, info.mtime, info.size = mode, TIME, len(data or b"")
            info.type = tarfile.DIRTYPE if data is None else tarfile.REGTYPE
            archive.addfile(info, io.BytesIO(data or b""))
    return packed.getvalue()


def main(program, architecture, version, out):
    blobs = {}

    def blob(kind, data):
        """Stores bytes, or a value as JSON, and returns their descriptor."""
        data = data if isinstance(data, bytes) else json.dumps(data, separators=(",", ":")).encode()
        digest = hashlib.sha256(data).hexdigest()
        blobs[f"blobs/sha256/{digest}"] = data
        return {"mediaType": OCI + kind, "digest": f"sha256:{digest}", "size": len(data)}

    with open(program, "rb") as file:
        binary = file.read()
    # Not compressed: the bytes would depend on the library that does it.
    layer = blob("layer.v1.tar", tar([("pinnace", 0o755, binary), ("root", 0o700, None), ("tmp", 0o1777, None)]))
    config = blob("config.v1+json", {
        "created": datetime.datetime.fromtimestamp(TIME, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ"),
        "architecture": architecture,
        "os": "linux",
        "config": {
            "Env": ["HOME=/root", "PATH=/"],
            "Entrypoint": ["/pinnace"],
            "Labels": {
                "org.opencontainers.image.title": "pinnace",
                "org.opencontainers.image.version": version,
                "org.opencontainers.image.licenses": "MIT OR Apache-2.0",
            },
        },
        "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]},
    })
    manifest = blob("manifest.v1+json", {"schemaVersion": 2, "mediaType": OCI + "manifest.v1+json", "config": config, "layers": [layer]})
    tags = [version, "latest"]
    names = [{"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": f"docker.io/library/pinnace:{tag}"} for tag in tags]
    path = "blobs/{}".format
    files = {
        "index.json": {"schemaVersion": 2, "manifests": [{**manifest, "annotations": name} for name in names]},
        "manifest.json": [{
            "Config": path(config["digest"].replace(":", "/")),
            "RepoTags": [f"pinnace:{tag}" for tag in tags],
            "Layers": [path(layer["digest"].replace(":", "/"))],
        }],
        "oci-layout": {"imageLayoutVersion": "1.0.0"},
    }
    files = {name: json.dumps(value).encode() for name, value in files.items()}
    with open(out, "wb") as file:
        file.write(tar([(name, 0o644, data) for name, data in [*sorted(blobs.items()), *files.items()]]))


main(*sys.argv[1:])
