//! Work that blocks its thread, such as access to files.

use std::any::Any;
use std::io;

/// Starts work on a thread for blocking work; returns the future of its result.
///
/// Work and result are boxed, because the runtime's machinery is compiled again for each type of task.
///
/// # Errors
/// If the work panicked, or the runtime is shutting down.
pub fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = io::Result<T>> {
    let work: Box<dyn FnOnce() -> Box<dyn Any + Send> + Send> = Box::new(move || Box::new(work()));
    let running = tokio::task::spawn_blocking(work);
    async move {
        let result = running.await?.downcast().map_err(|_| io::Error::other("a result of another type"))?;
        Ok(*result)
    }
}
