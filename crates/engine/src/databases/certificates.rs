//! Translates TLS errors into advice about the `[[control_plane]]` settings.

/// Pairs of a fragment of a TLS error message and the advice for that error. The first match wins.
const MISTAKES: [(&str, &str); 8] = [
    ("CertificateRequired", "it requires a client certificate: set `cert` and `key`"),
    ("alert: CertificateExpired", "the client certificate has expired: renew `cert`"),
    ("received fatal alert", "it refuses the client certificate: check `cert` and `key`"),
    ("valid for name", "its certificate is for another name: use that name in `url`"),
    ("NotValidForName", "its certificate is for another name: use that name in `url`"),
    ("xpired", "its certificate has expired: renew it, or check the clock and `ca`"),
    ("invalid peer certificate", "its certificate is signed by an unknown CA: set `ca` to that CA's certificate"),
    ("corrupt message", "it does not use TLS: write `http://` in `url`, and leave out `ca`"),
];

/// The advice for an empty 400 response, which is how a TLS server answers a plain HTTP request.
pub(super) const EXPECTS_TLS: &str =
    "it expects TLS: write `https://` in `url`, and set `ca`, `cert` and `key` in `[[control_plane]]`";

/// Returns advice for a connection error, or `None` if the error is not a known TLS problem.
pub(super) fn explain(why: &str) -> Option<String> {
    let (_, meaning) = MISTAKES.iter().find(|(sign, _)| why.contains(sign))?;
    Some(format!("{meaning} in `[[control_plane]]`"))
}

#[cfg(test)]
mod tests {
    use rustls::{AlertDescription, CertificateError, Error, InvalidMessage};

    use super::*;

    #[test]
    fn each_mistake_names_its_setting() {
        for (error, advice) in [
            (Error::AlertReceived(AlertDescription::CertificateRequired), "set `cert` and `key`"),
            (Error::AlertReceived(AlertDescription::CertificateExpired), "renew `cert`"),
            (Error::AlertReceived(AlertDescription::UnknownCA), "check `cert` and `key`"),
            (Error::AlertReceived(AlertDescription::BadCertificate), "check `cert` and `key`"),
            (Error::InvalidCertificate(CertificateError::NotValidForName), "that name in `url`"),
            (Error::InvalidCertificate(CertificateError::Expired), "its certificate has expired"),
            (Error::InvalidCertificate(CertificateError::UnknownIssuer), "set `ca`"),
            (Error::InvalidMessage(InvalidMessage::InvalidContentType), "write `http://`"),
        ] {
            assert!(explain(&error.to_string()).is_some_and(|words| words.contains(advice)), "{error}");
        }
        assert_eq!(explain("Connection refused (os error 111)"), None);
    }
}
