"""Unpacks Debian's User-Mode Linux in the lab's cache, and prints its folder."""
from pathlib import Path

from debian_images import cached, run


def unpack(work: Path, kernel: Path) -> None:
    # A fresh machine has no package lists, and old ones may name a version that the mirror has dropped.
    (work / "lists/partial").mkdir(parents=True)
    options = [f"Dir::State::lists={work}/lists", "Dir::Cache::pkgcache=", "Dir::Cache::srcpkgcache=", "APT::Sandbox::User=root"]
    apt = ["apt-get", "-q", *(f"--option={option}" for option in options)]
    run(*apt, "update")
    run(*apt, "download", "user-mode-linux", cwd=work)
    run("dpkg-deb", "--extract", *work.glob("*.deb"), kernel)


if __name__ == "__main__":
    print(cached("user-mode-linux", unpack))
