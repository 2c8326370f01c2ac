//! Accepts connections to the simulated servers: in memory, on a Unix socket or on a TCP address.

use std::io;
use std::os::unix::fs::FileTypeExt as _;
use std::path::Path;
use std::sync::Arc;

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream};
use tokio::net::{TcpListener, UnixListener};

use super::Sim;
use super::http::{HttpRequest, ResponseResult};
use super::{engine_api, registry_api};

/// Selects which simulated server handles a connection.
#[derive(Clone, Debug)]
pub enum ServerKind {
    /// The Docker engine of the named node, or of the leader for `None`.
    Engine(Option<String>),
    /// The named registry. With `None`, each request's `Host` header selects the registry.
    Registry(Option<String>),
    /// The HTTP API of pgEdge's control plane.
    ControlPlane,
}

async fn respond(sim: Arc<Sim>, seat: ServerKind, request: http::Request<hyper::body::Incoming>) -> ResponseResult {
    let asked = HttpRequest::read(request).await?;
    match seat {
        ServerKind::Engine(node) => engine_api::answer_as_engine(sim, node.as_deref(), asked).await,
        ServerKind::ControlPlane => {
            engine_api::beside::json_or_refusal(sim.with(|world| crate::control_plane_api::answer(world, &asked)))
        }
        ServerKind::Registry(name) => registry_api::answer(sim, name.as_deref(), asked).await,
    }
}

/// Erases the type of a connection, so that the HTTP server is compiled once instead of once per transport.
trait Connection: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> Connection for T {}

/// Serves HTTP on a connection until the connection closes, or until a fault takes the engine down.
async fn connection(sim: Arc<Sim>, seat: ServerKind, io: Box<dyn Connection>) {
    let mut moved = sim.follow();
    let is_gone = {
        let (sim, engine) = (Arc::clone(&sim), matches!(seat, ServerKind::Engine(_)));
        move || engine && sim.with_faults(|_, faults| faults.gone)
    };
    if is_gone() {
        return;
    }
    let service = service_fn(move |request| respond(Arc::clone(&sim), seat.clone(), request));
    let serving = http1::Builder::new().serve_connection(TokioIo::new(io), service);
    let gone = async {
        while moved.changed().await.is_ok() {
            if is_gone() {
                return;
            }
        }
        std::future::pending::<()>().await;
    };
    tokio::select! {
        biased;
        served = serving => drop(served),
        () = gone => {}
    }
}

/// Opens an in-memory connection and returns the client's end.
///
/// # Errors
/// `ConnectionRefused` if no server listens, `NotFound` if the registry's name does not resolve.
pub fn connect(sim: &Arc<Sim>, seat: ServerKind) -> io::Result<DuplexStream> {
    if matches!(seat, ServerKind::Engine(_)) && sim.with_faults(|_, faults| faults.gone) {
        return Err(io::ErrorKind::ConnectionRefused.into());
    }
    if let ServerKind::Registry(Some(name)) = &seat {
        registry_api::reach(sim, name)?;
    }
    let (near, far) = tokio::io::duplex(1 << 20);
    tokio::spawn(connection(Arc::clone(sim), seat, Box::new(far)));
    Ok(near)
}

/// Listens on a Unix socket, replacing an existing socket file.
///
/// # Errors
/// Returns an error if the socket cannot be created.
pub fn listen_unix(sim: Arc<Sim>, seat: ServerKind, path: &Path) -> io::Result<tokio::task::JoinHandle<()>> {
    if std::fs::symlink_metadata(path).is_ok_and(|found| found.file_type().is_socket()) {
        std::fs::remove_file(path)?;
    }
    let listener = UnixListener::bind(path)?;
    Ok(tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(connection(Arc::clone(&sim), seat.clone(), Box::new(stream)));
        }
    }))
}

/// Listens on a TCP address. Returns the bound address, which shows the chosen port if port 0 was requested.
///
/// # Errors
/// Returns an error if the address is in use or invalid.
pub async fn listen_tcp(
    sim: Arc<Sim>,
    seat: ServerKind,
    address: &str,
) -> io::Result<(std::net::SocketAddr, tokio::task::JoinHandle<()>)> {
    let listener = TcpListener::bind(address).await?;
    let at = listener.local_addr()?;
    let task = tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let _ = stream.set_nodelay(true);
            tokio::spawn(connection(Arc::clone(&sim), seat.clone(), Box::new(stream)));
        }
    });
    Ok((at, task))
}
