//! Opens the connections for a pool: unix sockets, TCP, TLS, SSH, and pipes within this process.

use std::io;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::select_ok;
use http::Uri;
use hyper::rt::{Read, ReadBufCursor, Write};
use hyper::upgrade::Upgraded;
use hyper_util::client::legacy::connect::{self, Connected};
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream};
use tokio::net::{TcpStream, UnixStream, lookup_host};
use tokio::time::{Instant, sleep, timeout_at};
use tokio_rustls::TlsConnector;

use super::error::ConnectError;
use super::ssh::SshHost;
use super::tls_setup::TlsConfigProvider;

use super::deepest;
use super::proxy::Proxy;

/// The delay before the next IP address of a host is tried in parallel (RFC 8305, "Happy Eyeballs").
const STAGGER: Duration = Duration::from_millis(250);

/// A function that opens an in-process connection to the server of a URI, and returns the client's end or an error.
pub type MemoryOpener<E> = Arc<dyn Fn(&Uri) -> Result<DuplexStream, E> + Send + Sync>;

#[derive(Clone)]
pub(crate) enum Connector {
    /// Connects to a unix socket, and ignores the URI.
    Unix(Arc<PathBuf>),
    /// Connects to the URI's host and port over TCP.
    Net {
        /// The TLS settings for `https` URIs. With `None`, TLS is never used.
        tls: Option<Arc<dyn TlsConfigProvider>>,
        /// The timeout for DNS lookup and connecting together, and again for the TLS handshake. `None` if the caller
        /// applies its own timeout.
        limit: Option<Duration>,
    },
    /// Opens a channel of a shared SSH connection, and ignores the URI.
    Ssh(Arc<SshHost>),
    /// Connects within this process, for tests and the simulator.
    Memory(MemoryOpener<io::Error>),
}

impl Connector {
    pub(crate) async fn connect(&self, uri: &Uri) -> Result<Connection, ConnectError> {
        let refused = |address: String| |source| ConnectError::Refused { address, source };
        match self {
            Self::Unix(path) => {
                let stream = UnixStream::connect(path.as_path()).await;
                stream.map(Connection::new).map_err(refused(path.display().to_string()))
            }
            Self::Ssh(host) => host.connect().await.map(Connection::new),
            Self::Memory(open) => open(uri).map(Connection::new).map_err(refused("memory".to_owned())),
            Self::Net { tls, limit } => {
                let target = ConnectTarget::of(uri)?;
                let stream = target.tcp(*limit).await?;
                match tls {
                    Some(tls) if target.wants_tls => target.handshake(&**tls, stream, *limit).await,
                    _ => Ok(Connection::new(stream)),
                }
            }
        }
    }
}

impl Proxy {
    /// Connects to the server of a URI through this proxy. HTTPS uses a `CONNECT` tunnel. Plain HTTP sends its requests
    /// to the proxy, with absolute URLs.
    pub(crate) async fn connect(
        &self,
        uri: &Uri,
        tls: &dyn TlsConfigProvider,
        limit: Duration,
    ) -> Result<Connection, ConnectError> {
        let failed = |why: String| ConnectError::Proxy { proxy: self.name.clone(), why };
        let stream = ConnectTarget::of(&self.uri)?.tcp(Some(limit)).await;
        let stream = stream.map_err(|error| failed(format!("cannot be reached: {}", deepest(&error))))?;
        let target = ConnectTarget::of(uri)?;
        if !target.wants_tls {
            return Ok(Connection { is_proxied: true, ..Connection::new(stream) });
        }
        let place = format!("{}:{}", uri.host().unwrap_or_default(), target.port);
        // Allow twice the time, because the proxy has to resolve the name and then connect.
        let tunnel = within(Some(Instant::now() + 2 * limit), self.tunnel(stream, &place)).await;
        let tunnel = tunnel.unwrap_or_else(|| Err("no answer".into()));
        let tunnel = tunnel.map_err(|why| failed(format!("cannot connect to {place}: {why}")))?;
        target.handshake(tls, TokioIo::new(tunnel), Some(limit)).await
    }

    async fn tunnel(
        &self,
        stream: TcpStream,
        place: &str,
    ) -> Result<Upgraded, Box<dyn std::error::Error + Send + Sync>> {
        let mut request = http::Request::connect(place).header(http::header::HOST, place).body(String::new())?;
        request.headers_mut().extend(self.login.clone().map(|login| (http::header::PROXY_AUTHORIZATION, login)));
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection.with_upgrades());
        let answer = sender.send_request(request).await?;
        if !answer.status().is_success() {
            return Err(format!("HTTP {}", answer.status()).into());
        }
        Ok(hyper::upgrade::on(answer).await?)
    }
}

struct ConnectTarget<'a> {
    authority: &'a str,
    /// The host name or IP address. An IPv6 address has no brackets here.
    host: &'a str,
    port: u16,
    wants_tls: bool,
}

impl<'a> ConnectTarget<'a> {
    fn of(uri: &'a Uri) -> Result<Self, ConnectError> {
        let authority = uri.authority().map_or("", |authority| authority.as_str());
        let host = uri.host().ok_or_else(|| {
            let source = io::Error::new(io::ErrorKind::InvalidInput, "the address has no host");
            ConnectError::Refused { address: uri.to_string(), source }
        })?;
        let wants_tls = uri.scheme() == Some(&http::uri::Scheme::HTTPS);
        let port = uri.port_u16().unwrap_or(if wants_tls { 443 } else { 80 });
        Ok(Self { authority, host: host.trim_start_matches('[').trim_end_matches(']'), port, wants_tls })
    }

    /// Connects to whichever of the host's IP addresses answers first. `limit` covers the DNS lookup too.
    async fn tcp(&self, limit: Option<Duration>) -> Result<TcpStream, ConnectError> {
        let (host, address) = (|| self.host.to_owned(), || self.authority.to_owned());
        let until = limit.map(|limit| Instant::now() + limit);
        let after = limit.unwrap_or_default();
        let addresses: Vec<_> = match within(until, lookup_host((self.host, self.port))).await {
            Some(Ok(found)) => found.collect(),
            Some(Err(source)) => return Err(ConnectError::Name { host: host(), source }),
            None => return Err(ConnectError::SlowName { host: host(), after }),
        };
        if addresses.is_empty() {
            let source = io::Error::new(io::ErrorKind::InvalidInput, "the name has no addresses");
            return Err(ConnectError::Name { host: host(), source });
        }
        let tries = addresses.into_iter().zip(0..).map(|(address, nth)| {
            async move {
                sleep(STAGGER * nth).await;
                TcpStream::connect(address).await
            }
            .boxed()
        });
        match within(until, select_ok(tries)).await {
            Some(Ok((stream, _))) => {
                // Disable Nagle's algorithm. Each request is one small write, so waiting to fill a packet only costs
                // time.
                let _ = stream.set_nodelay(true);
                Ok(stream)
            }
            Some(Err(source)) => Err(ConnectError::Refused { address: address(), source }),
            None => Err(ConnectError::Silent { address: address(), after }),
        }
    }

    async fn handshake(
        &self,
        tls: &dyn TlsConfigProvider,
        stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
        limit: Option<Duration>,
    ) -> Result<Connection, ConnectError> {
        let address = || self.authority.to_owned();
        let config = tls.config(self.authority).await;
        let config = config.map_err(|why| ConnectError::Settings { address: address(), why })?;
        let name = ServerName::try_from(self.host.to_owned())
            .map_err(|_| ConnectError::Settings { address: address(), why: "not a host name".to_owned() })?;
        let until = limit.map(|limit| Instant::now() + limit);
        match within(until, TlsConnector::from(config).connect(name, stream)).await {
            Some(Ok(stream)) => {
                let is_http2 = stream.get_ref().1.alpn_protocol() == Some(b"h2");
                Ok(Connection { is_http2, ..Connection::new(stream) })
            }
            Some(Err(source)) => Err(ConnectError::Handshake { address: address(), source }),
            None => Err(ConnectError::Silent { address: address(), after: limit.unwrap_or_default() }),
        }
    }
}

/// Awaits `work`, and returns `None` if the deadline passes first. Without a deadline, waits indefinitely.
async fn within<T>(until: Option<Instant>, work: impl Future<Output = T>) -> Option<T> {
    match until {
        Some(until) => timeout_at(until, work).await.ok(),
        None => Some(work.await),
    }
}

trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> ByteStream for T {}

/// An open connection over any transport, in the form that hyper's pool needs.
pub(crate) struct Connection {
    stream: TokioIo<Box<dyn ByteStream>>,
    /// True if the TLS handshake negotiated HTTP/2.
    is_http2: bool,
    /// True if the peer is a proxy, so that requests must use absolute URLs.
    is_proxied: bool,
    has_written: bool,
    /// A TLS alert that arrived before the first request. With TLS 1.3, a server refuses the client's certificate only after
    /// the handshake. hyper drops an error of an idle connection, so the alert is kept for the first write.
    early_alert: Option<io::Error>,
}

impl Connection {
    pub(crate) fn new(stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> Self {
        Self {
            stream: TokioIo::new(Box::new(stream)),
            is_http2: false,
            is_proxied: false,
            has_written: false,
            early_alert: None,
        }
    }
}

impl connect::Connection for Connection {
    fn connected(&self) -> Connected {
        if self.is_http2 { Connected::new().negotiated_h2() } else { Connected::new().proxy(self.is_proxied) }
    }
}

impl Read for Connection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: ReadBufCursor<'_>) -> Poll<io::Result<()>> {
        if self.early_alert.is_some() {
            return Poll::Pending;
        }
        match Pin::new(&mut self.stream).poll_read(cx, buf) {
            Poll::Ready(Err(error)) if !self.has_written && error.kind() == io::ErrorKind::InvalidData => {
                self.early_alert = Some(error);
                Poll::Pending
            }
            other => other,
        }
    }
}

impl Write for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        self.has_written = true;
        match self.early_alert.take() {
            Some(alert) => Poll::Ready(Err(alert)),
            None => Pin::new(&mut self.stream).poll_write(cx, buf),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A TLS stream whose server has refused the client's certificate already.
    struct Refused;

    impl AsyncRead for Refused {
        fn poll_read(
            self: Pin<&mut Self>,
            _: &mut Context<'_>,
            _: &mut tokio::io::ReadBuf<'_>,
        ) -> Poll<io::Result<()>> {
            Poll::Ready(Err(io::Error::new(io::ErrorKind::InvalidData, "received fatal alert: UnknownCA")))
        }
    }

    #[tokio::test]
    async fn an_alert_before_the_first_request_is_the_error_of_that_request() {
        let stream = Connection::new(tokio::io::join(Refused, tokio::io::sink()));
        let (mut sender, mut connection) = hyper::client::conn::http1::handshake(stream).await.unwrap();
        assert!((&mut connection).now_or_never().is_none(), "the idle connection has ended");
        let request = sender.send_request(http::Request::new(String::new()));
        let (answer, _) = tokio::join!(request, connection);
        assert!(format!("{answer:?}").contains("UnknownCA"), "{answer:?}");
    }
}
