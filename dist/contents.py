#!/usr/bin/env python3
"""Writes what a binary contains: contents.py TARGET VERSION NAME. NAME.cdx.json lists the crates (CycloneDX 1.5): Cargo says which
are built in for the target, Cargo.lock has their checksums. NAME-licenses.txt has their notices, each text once."""
import collections
import datetime
import json
import os
import pathlib
import re
import subprocess
import sys
import tomllib
import uuid


def cargo(*arguments):
    return subprocess.run(["cargo", *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout


def name(package):
    return f"pkg:cargo/{package['name']}@{package['version']}"


def component(package, checksum):
    found = {"type": "library", "bom-ref": name(package), "name": package["name"], "version": package["version"]}
    found["licenses"] = [{"expression": package["license"].replace("/", " OR ")}]
    if checksum:
        found["purl"] = name(package)
        found["hashes"] = [{"alg": "SHA-256", "content": checksum}]
    return found


def sbom(target, version, packages, nodes):
    with open("Cargo.lock", "rb") as file:
        sums = {(package["name"], package["version"]): package.get("checksum") for package in tomllib.load(file)["package"]}
    components = {name(package): component(package, sums[package["name"], package["version"]]) for package in packages.values()}
    program = {**components.pop(f"pkg:cargo/pinnace@{version}"), "type": "application"}

    def needed(node):
        wanted = {dep["pkg"] for dep in node["deps"] if any(kind["kind"] is None for kind in dep["dep_kinds"])}
        return sorted(name(packages[package]) for package in wanted if package in packages)

    time = datetime.datetime.fromtimestamp(int(os.environ.get("SOURCE_DATE_EPOCH", 0)), datetime.timezone.utc)
    document = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {
            "timestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ"),
            "component": program,
            "properties": [{"name": "pinnace:target", "value": target}],
        },
        "components": [components[key] for key in sorted(components)],
        "dependencies": sorted(
            ({"ref": name(packages[node["id"]]), "dependsOn": needed(node)} for node in nodes if node["id"] in packages),
            key=lambda entry: entry["ref"],
        ),
    }
    # An attestation needs a serial number. It follows from the content, so that two builds give the same bytes.
    return {**document, "serialNumber": uuid.uuid5(uuid.NAMESPACE_URL, json.dumps(document, sort_keys=True)).urn}


def notices(packages):
    texts, users, bare = {}, collections.defaultdict(list), []
    for package in sorted(packages.values(), key=name):
        folder = pathlib.Path(package["manifest_path"]).parent
        files = [file for file in sorted(folder.iterdir()) if re.match(r"(un)?licen[sc]e|copying|copyright|notice", file.name, re.I)]
        label = f"{package['name']} {package['version']}"
        for text in [file.read_text(errors="replace") for file in files if file.is_file()]:
            key = " ".join(text.split()).lower()  # The same text comes with different margins.
            texts.setdefault(key, text.strip("\n"))
            users[key].append(label)
        if not files and package["source"]:
            bare.append(f"{label} ({package['license']})")
    line = "-" * 80
    parts = [f"{line}\n{', '.join(dict.fromkeys(users[key]))}\n{line}\n\n{text}\n" for key, text in texts.items()]
    return "\n".join([*parts, f"{line}\nPublished without a notice: {', '.join(bare)}\n"])


def main(target, version, out):
    # `metadata` also lists what only tests need; `tree` knows the difference.
    tree = cargo("tree", "--locked", "-p", "pinnace", "--target", target, "--edges", "normal", "--prefix", "none", "--no-dedupe", "--format", "{p}")
    built = {tuple(re.match(r"(\S+) v(\S+)", line).groups()) for line in tree.splitlines() if line}
    metadata = json.loads(cargo("metadata", "--locked", "--format-version", "1", "--filter-platform", target))
    packages = {package["id"]: package for package in metadata["packages"] if (package["name"], package["version"]) in built}
    with open(f"{out}.cdx.json", "w") as file:
        json.dump(sbom(target, version, packages, metadata["resolve"]["nodes"]), file, indent=1)
    with open(f"{out}-licenses.txt", "w") as file:
        file.write(notices(packages))


main(*sys.argv[1:])
