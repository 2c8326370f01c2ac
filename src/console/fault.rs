//! Reports an error that ends a running console. The report is printed through color-eyre, after the terminal has been
//! restored.

use std::{error, fmt, io};

use color_eyre::{Report, Section as _};
use pinnace_tui::app::State;

/// An unexpected error in the console, with the screen and the cluster that were shown at the time.
#[derive(Debug)]
pub(super) struct ConsoleFault {
    screen: &'static str,
    cluster: String,
    cause: io::Error,
}

impl ConsoleFault {
    pub(super) fn wrap(cause: io::Error, state: &State) -> io::Error {
        let cluster = state.model.clusters[state.model.active].name.clone();
        io::Error::new(cause.kind(), Self { screen: state.context().name(), cluster, cause })
    }
}

impl fmt::Display for ConsoleFault {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "the console failed on the screen `{}` of cluster {}", self.screen, self.cluster)
    }
}

impl error::Error for ConsoleFault {
    fn source(&self) -> Option<&(dyn error::Error + 'static)> {
        Some(&self.cause)
    }
}

/// Builds the report for an error that ended a running console. Any other error means that the console did not start,
/// and is returned unchanged.
pub(crate) fn report(error: io::Error) -> Result<Report, io::Error> {
    let report = Report::new(error.downcast::<ConsoleFault>()?);
    Ok(report.suggestion("`pinnace status` shows whether a change is unfinished"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_error_of_a_running_console_gets_a_report_with_its_context() {
        let fault = ConsoleFault { screen: "plan", cluster: "prod".to_owned(), cause: io::Error::other("no space") };
        let causes: Vec<String> = report(io::Error::other(fault)).unwrap().chain().map(ToString::to_string).collect();
        assert_eq!(causes, ["the console failed on the screen `plan` of cluster prod", "no space"]);
        assert_eq!(report(io::Error::other("no terminal")).unwrap_err().to_string(), "no terminal");
    }
}
