//! Verifying image signatures. The real cosign signs with a key, and `tests/lab/keyless.py` makes keyless signatures.
//! Each kind is tested both as a bundle and as a `.sig` tag.

use std::process::Command;

use serde_json::Value;

use crate::lab::{Group, Image, Lab, Program, name};

const WORKFLOW: &str = "https://ci.example/acme/api/release";
const ISSUER: &str = "https://issuer.example";

/// A repository, and an operator whose home folder has the keys.
struct Signing {
    lab: Lab,
    program: Program,
    path: String,
}

impl Signing {
    fn new() -> Self {
        let lab = Lab::get();
        Self { program: lab.program(1), lab, path: name("signed") }
    }

    #[track_caller]
    fn tool(&self, line: &str) {
        let mut words = line.split(' ');
        let mut command = Command::new(format!("{}/tests/lab/{}", env!("CARGO_MANIFEST_DIR"), words.next().unwrap()));
        let done = command.args(words).current_dir(self.program.home()).env("COSIGN_PASSWORD", "").output().unwrap();
        assert!(done.status.success(), "{line}: {}", String::from_utf8_lossy(&done.stderr));
    }

    fn image(&self, tag: &str, more: &[&str]) -> Image {
        self.lab.push(&format!("{}:{tag}", self.path), "sleep", &[&["--seed", tag], more].concat())
    }

    fn at(&self, digest: &str) -> String {
        format!("{}/{}@{digest}", self.lab.registry, self.path)
    }

    fn trust(&self, rule: &str) {
        let text = format!("[[trust]]\nrepositories = ['{}/{}*']\n{rule}\n", self.lab.registry, self.path);
        self.program.configure("config.toml", &text.replace("HOME", self.program.home().to_str().unwrap()));
    }

    /// Asserts that a `field` of the signature report contains `expected`. The field is either `signer`, or `why` when
    /// no signature is accepted.
    #[track_caller]
    fn told(&self, digest: &str, field: &str, expected: &str) {
        let said = self.program.run(&["inspect", &self.at(digest), "--json"]).json();
        assert!(said["signature"][field].as_str().is_some_and(|text| text.contains(expected)), "{}", said["signature"]);
    }

    fn with_keys() -> Self {
        let signing = Self::new();
        for key in ["ours", "other"] {
            signing.tool(&format!("cosign generate-key-pair --output-key-prefix {key}"));
        }
        signing.trust("key = 'HOME/ours.pub'");
        signing
    }

    fn cosign(&self, verb: &str, key: &str, digest: &str, as_bundle: bool) {
        let offline = "--use-signing-config=false --tlog-upload=false --allow-http-registry";
        let image = self.at(digest);
        self.tool(&format!("cosign {verb} -y --key {key}.key {offline} --new-bundle-format={as_bundle} {image}"));
    }

    /// Pushes a multi-platform index. Returns the digests of the index and of one image in the index.
    fn index(&self, tag: &str) -> (String, String) {
        let index = self.image(tag, &["--index", "oci"]);
        let source = format!("docker://{}", index.text);
        let raw = Command::new("skopeo").args(["inspect", "--raw", "--tls-verify=false", &source]).output().unwrap();
        let raw: Value = serde_json::from_slice(&raw.stdout).unwrap();
        (index.digest, raw["manifests"][0]["digest"].as_str().unwrap().to_owned())
    }

    fn refuses_each_forgery(&self, as_bundle: bool) {
        let digest = |tag: &str| self.image(&format!("{tag}-{as_bundle}"), &[]).digest;
        let [good, other, copied, attested] = ["good", "other", "copied", "attested"].map(digest);
        self.told(&good, "why", "has no signature");
        self.cosign("sign", "ours", &good, as_bundle);
        self.told(&good, "signer", "ours.pub");
        self.cosign("sign", "other", &other, as_bundle);
        self.told(&other, "why", "does not match the key");
        // A valid signature is found even if the other format holds someone else's signature.
        self.cosign("sign", "ours", &other, !as_bundle);
        self.told(&other, "signer", "ours.pub");
        let tag = |digest: &str| digest.replace(':', "-") + if as_bundle { "" } else { ".sig" };
        self.tool(&format!("images.py tag {}/{}:{} {}", self.lab.registry, self.path, tag(&good), tag(&copied)));
        self.told(&copied, "why", "another digest");
        let scan = self.program.file("{\"scan\": \"failed\"}");
        self.cosign(&format!("attest --type custom --predicate {scan}"), "ours", &attested, as_bundle);
        self.told(&attested, "why", if as_bundle { "an attestation is not a signature" } else { "has no signature" });
        let [first, second] = ["first", "second"].map(|tag| self.index(&format!("{tag}-{as_bundle}")));
        for (signed, asked) in [(first.0, first.1), (second.1, second.0)] {
            self.cosign("sign", "ours", &signed, as_bundle);
            self.told(&asked, "why", "has no signature");
        }
    }

    fn guards_a_service(&self) {
        let [old, new, unsigned] = ["1", "2", "3"].map(|tag| self.image(tag, &[]));
        self.cosign("sign", "ours", &new.digest, true);
        let group = Group::stack(&self.lab, &[("api", &old.pinned())]);
        // Record the old image, because it runs too briefly to count as working otherwise.
        group.record(&self.lab);
        let run = |verb, more: &[&str]| {
            self.program.run(&[&[verb, group.services[0].as_str(), "--settle", "0", "--ack"], more].concat())
        };
        assert!(run("apply", &["--pin", &unsigned.text]).exit(1).out.contains("error not-signed"));
        run("apply", &["--pin", &new.text]).exit(0);
        let said = run("rollback", &[]).exit(0);
        assert_eq!(self.lab.engine(1).image(&group.services[0]), old.pinned(), "{said:#?}");
    }
}

#[test]
#[ignore = "needs micromamba"]
fn only_a_signature_of_this_digest_by_this_key_counts() {
    let signing = Signing::with_keys();
    signing.refuses_each_forgery(false);
    signing.refuses_each_forgery(true);
    signing.guards_a_service();
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_keyless_signature_needs_its_identity_issuer_authority_and_log() {
    let signing = Signing::new();
    signing.tool("keyless.py root");
    let rule =
        |identity: &str, issuer: &str| format!("identity = '{identity}'\nissuer = '{issuer}'\nroot = 'HOME/root.json'");
    for form in ["legacy", "bundle"] {
        let [good, forged] = ["good", "forged"].map(|tag| signing.image(&format!("{tag}-{form}"), &[]).digest);
        signing.tool(&format!("keyless.py {form} {} {WORKFLOW} {ISSUER}", signing.at(&good)));
        signing.tool(&format!("keyless.py {form} {} {WORKFLOW} {ISSUER} --forged", signing.at(&forged)));
        for (rule, digest, field, expected) in [
            (rule(WORKFLOW, ISSUER), &good, "signer", WORKFLOW),
            (rule("https://ci.example/acme/*", ISSUER), &good, "signer", WORKFLOW),
            (rule("https://ci.example/acme/", ISSUER), &good, "why", "the image is signed by"),
            (rule(WORKFLOW, "https://other.example"), &good, "why", "a signature is not valid"),
            (rule(WORKFLOW, ISSUER), &forged, "why", "a signature is not valid"),
            (format!("identity = '{WORKFLOW}'\nissuer = '{ISSUER}'"), &good, "why", "a signature is not valid"),
        ] {
            signing.trust(&rule);
            signing.told(digest, field, expected);
        }
    }
}
