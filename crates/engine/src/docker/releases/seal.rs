//! Compresses and encrypts releases. `docs/development/journal-format.md` describes the byte layout.

use std::io::Read as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::read::{DeflateDecoder, DeflateEncoder};
use pinnace_core::journal::{RECORD_LIMIT, ReleaseFault};
use pinnace_core::swarm::GroupKey;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SecureRandom as _, SystemRandom};
use sha2::{Digest as _, Sha256};

const MAGIC: &[u8] = b"pinnace-release";
const FORMAT: u8 = 1;
/// The maximum size of a release before compression, in bytes.
const LARGEST: u64 = 16 << 20;

/// The key that encrypts a swarm's releases. It deliberately lacks `Debug`, so that it cannot end up in a log.
pub struct ReleaseKey([u8; 32]);

/// The swarm, group and number that a release is encrypted for. Decryption fails if any of them differs.
#[derive(Clone, Copy)]
pub struct ReleasePlace<'a> {
    pub swarm: &'a str,
    pub group: &'a GroupKey,
    pub number: u64,
}

fn random<const N: usize>() -> Option<[u8; N]> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).ok().map(|()| bytes)
}

impl ReleaseKey {
    pub(super) fn generate() -> Option<Self> {
        random().map(Self)
    }

    pub fn parse(label: &str) -> Option<Self> {
        STANDARD.decode(label).ok()?.try_into().ok().map(Self)
    }

    pub(super) fn label(&self) -> String {
        STANDARD.encode(self.0)
    }

    /// Returns the header of an encrypted release. The header ends with a fingerprint of the key, which distinguishes a
    /// release under an earlier key from a damaged release.
    fn header(&self) -> Vec<u8> {
        [MAGIC, &[FORMAT], &Sha256::digest(self.0)[..8]].concat()
    }

    fn cipher(&self, place: ReleasePlace<'_>) -> Result<(LessSafeKey, Aad<Vec<u8>>), ReleaseFault> {
        let key = UnboundKey::new(&CHACHA20_POLY1305, &self.0).map_err(|_| ReleaseFault::KeyLost)?;
        let mut bound = self.header();
        bound.extend(serde_json::json!([place.swarm, place.group, place.number]).to_string().bytes());
        Ok((LessSafeKey::new(key), Aad::from(bound)))
    }

    pub fn seal(&self, place: ReleasePlace<'_>, plain: &[u8]) -> Result<Vec<u8>, ReleaseFault> {
        let mut body = Vec::new();
        DeflateEncoder::new(plain, Compression::default()).read_to_end(&mut body).map_err(|_| ReleaseFault::Damaged)?;
        let nonce = random::<NONCE_LEN>().ok_or(ReleaseFault::Damaged)?;
        let (cipher, bound) = self.cipher(place)?;
        cipher
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), bound, &mut body)
            .map_err(|_| ReleaseFault::TooLarge)?;
        let sealed = [&self.header()[..], &nonce, &body].concat();
        if plain.len() as u64 > LARGEST || sealed.len() > RECORD_LIMIT {
            return Err(ReleaseFault::TooLarge);
        }
        Ok(sealed)
    }

    /// Decrypts and decompresses a release. Nothing is decompressed before it has been authenticated.
    pub(super) fn open(&self, place: ReleasePlace<'_>, sealed: &[u8]) -> Result<Vec<u8>, ReleaseFault> {
        let header = self.header();
        let rest = match sealed.strip_prefix(MAGIC) {
            _ if sealed.len() < header.len() => return Err(ReleaseFault::Damaged),
            Some([FORMAT, ..]) => sealed.strip_prefix(&header[..]).ok_or(ReleaseFault::KeyLost)?,
            Some([format, ..]) if *format > FORMAT => return Err(ReleaseFault::Newer),
            _ => return Err(ReleaseFault::Damaged),
        };
        let (nonce, body) = rest.split_first_chunk::<NONCE_LEN>().ok_or(ReleaseFault::Damaged)?;
        let mut body = body.to_vec();
        let (cipher, bound) = self.cipher(place)?;
        let packed = cipher
            .open_in_place(Nonce::assume_unique_for_key(*nonce), bound, &mut body)
            .map_err(|_| ReleaseFault::Damaged)?;
        let mut plain = Vec::new();
        DeflateDecoder::new(&*packed).take(LARGEST + 1).read_to_end(&mut plain).map_err(|_| ReleaseFault::Damaged)?;
        if plain.len() as u64 > LARGEST { Err(ReleaseFault::TooLarge) } else { Ok(plain) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_opens_only_whole_with_its_key_and_in_its_place() {
        let key = ReleaseKey::generate().unwrap();
        let [shop, mail] = ["stack/shop", "stack/mail"].map(|name| GroupKey::parse(name).unwrap());
        let place = ReleasePlace { swarm: "one", group: &shop, number: 3 };
        let sealed = key.seal(place, b"hunter2").unwrap();
        assert_eq!(ReleaseKey::parse(&key.label()).unwrap().open(place, &sealed).unwrap(), b"hunter2");
        assert_ne!(sealed, key.seal(place, b"hunter2").unwrap());
        for other in [
            ReleasePlace { swarm: "two", ..place },
            ReleasePlace { group: &mail, ..place },
            ReleasePlace { number: 4, ..place },
        ] {
            assert_eq!(key.open(other, &sealed), Err(ReleaseFault::Damaged));
        }
        assert_eq!(ReleaseKey::generate().unwrap().open(place, &sealed), Err(ReleaseFault::KeyLost));
        for at in 0..sealed.len() {
            let mut flipped = sealed.clone();
            flipped[at] ^= 2;
            assert_eq!(key.open(place, &flipped).unwrap_err() == ReleaseFault::Newer, at == MAGIC.len());
            assert_eq!(key.open(place, &sealed[..at]), Err(ReleaseFault::Damaged));
        }
    }

    #[test]
    fn what_could_not_be_stored_or_read_is_too_large() {
        let key = ReleaseKey::generate().unwrap();
        let place = ReleasePlace { swarm: "one", group: &GroupKey::nodes(), number: 1 };
        let noise: Vec<u8> = (0..32_000_u32).flat_map(|at| Sha256::digest(at.to_le_bytes())).collect();
        assert!(key.seal(place, &noise[..1_000_000]).is_ok());
        for plain in [noise, vec![0; (16 << 20) + 1]] {
            assert_eq!(key.seal(place, &plain).err(), Some(ReleaseFault::TooLarge));
        }
    }
}
