//! Who is blamed for an error that a running service keeps logging.

use crate::timeline::activity::ErrorOnset;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Blame {
    Release,
    /// An earlier deploy, whose errors the last one has not ended.
    EarlierRelease,
    PossiblyRelease,
    /// A service that it uses.
    Server,
    /// A job, with whose run the error began.
    Job,
    /// The error began clearly after the deploy.
    Later,
    /// The previous revision logged it too.
    Older,
    Unknown,
}

/// What is known of the server that an error is about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ServerState {
    Down,
    /// It has just changed or restarted, or fails for others too.
    Suspect,
    /// There is none, or nothing speaks against it.
    Clear,
}

#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "the signs are independent")]
pub(super) struct Signs {
    pub onset: ErrorOnset,
    /// Set if the error names a variable that the deploy changed.
    pub names_own_change: bool,
    /// Set if the logs of earlier revisions show with which deploy it came.
    pub has_earlier_origin: bool,
    pub server: ServerState,
    /// Set if it began with a job, in tasks that were there before.
    pub began_with_job: bool,
    /// Set if it is about its node, or about a host whose state is not known.
    pub may_be_elsewhere: bool,
}

pub(super) fn decide(signs: Signs) -> Blame {
    let is_by_job = signs.began_with_job && signs.server == ServerState::Clear && !signs.may_be_elsewhere;
    match signs.onset {
        _ if signs.server == ServerState::Down => Blame::Server,
        _ if is_by_job && signs.onset != ErrorOnset::Older => Blame::Job,
        ErrorOnset::WithDeploy if signs.names_own_change => Blame::Release,
        _ if signs.server == ServerState::Suspect => Blame::Server,
        ErrorOnset::WithDeploy if !signs.may_be_elsewhere => Blame::Release,
        ErrorOnset::WithDeploy | ErrorOnset::PossiblyWithDeploy => Blame::PossiblyRelease,
        ErrorOnset::Later => Blame::Later,
        ErrorOnset::Older if signs.has_earlier_origin && !signs.may_be_elsewhere => Blame::EarlierRelease,
        ErrorOnset::Older => Blame::Older,
        ErrorOnset::Unknown => Blame::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_error_that_came_with_the_deploy_and_has_no_other_suspect_blames_it() {
        let new = Signs {
            onset: ErrorOnset::WithDeploy,
            names_own_change: false,
            has_earlier_origin: false,
            server: ServerState::Clear,
            began_with_job: false,
            may_be_elsewhere: false,
        };
        let hotfix = Signs { onset: ErrorOnset::Older, has_earlier_origin: true, ..new };
        for (signs, expected) in [
            (new, Blame::Release),
            (Signs { server: ServerState::Down, names_own_change: true, ..new }, Blame::Server),
            (Signs { server: ServerState::Suspect, ..new }, Blame::Server),
            (Signs { server: ServerState::Suspect, names_own_change: true, ..new }, Blame::Release),
            (Signs { may_be_elsewhere: true, ..new }, Blame::PossiblyRelease),
            (Signs { onset: ErrorOnset::PossiblyWithDeploy, names_own_change: true, ..new }, Blame::PossiblyRelease),
            (Signs { onset: ErrorOnset::Later, names_own_change: true, ..new }, Blame::Later),
            (Signs { onset: ErrorOnset::Later, server: ServerState::Suspect, ..new }, Blame::Server),
            (Signs { onset: ErrorOnset::Older, ..new }, Blame::Older),
            (hotfix, Blame::EarlierRelease),
            (Signs { may_be_elsewhere: true, ..hotfix }, Blame::Older),
            (Signs { server: ServerState::Down, ..hotfix }, Blame::Server),
            (Signs { began_with_job: true, names_own_change: true, ..new }, Blame::Job),
            (Signs { began_with_job: true, server: ServerState::Suspect, ..new }, Blame::Server),
            (Signs { began_with_job: true, onset: ErrorOnset::Later, ..new }, Blame::Job),
            (Signs { began_with_job: true, onset: ErrorOnset::Older, ..new }, Blame::Older),
            (Signs { began_with_job: true, may_be_elsewhere: true, ..new }, Blame::PossiblyRelease),
        ] {
            assert_eq!(decide(signs), expected, "{:?}", signs.onset);
        }
    }
}
