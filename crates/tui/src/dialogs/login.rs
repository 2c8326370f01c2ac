//! The dialog in which the operator enters registry credentials for this session.

use std::fmt;

use pinnace_core::reference::ImageRef;
use pinnace_core::text::redacted::Redacted;
use ratatui::Frame;
use ratatui::layout::Rect;

use crate::action::Action;
use crate::config::StyleRole;
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::selection::Selection;
use crate::motion;
use crate::msg::Effect;
use crate::widgets::line_builder::{LineBuilder, draw, plain_line};
use crate::widgets::line_input::LineInput;
use crate::widgets::popup::window;
use pinnace_pages::wrap::wrapped;

/// The form for entering registry credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoginForm {
    pub cluster: ClusterId,
    /// The registry's host, such as `ghcr.io` or `10.77.0.1:5000`.
    pub host: LineInput,
    pub user: LineInput,
    /// The password or an access token.
    pub password: SecretInput,
    pub field: LoginField,
    /// The validation error from the last submission. The next edit clears the error.
    pub wrong: Option<&'static str>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoginField {
    Host,
    User,
    Password,
}

impl LoginField {
    pub const ALL: [Self; 3] = [Self::Host, Self::User, Self::Password];

    pub fn label(self) -> &'static str {
        match self {
            Self::Host => "registry",
            Self::User => "user",
            Self::Password => "password",
        }
    }
}

/// An input line for a secret. `Debug` prints `***` regardless of the secret's length.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct SecretInput(pub(super) LineInput);

impl fmt::Debug for SecretInput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

impl SecretInput {
    /// Counts the characters before and after the cursor.
    pub(crate) fn lengths(&self) -> (usize, usize) {
        let (before, after) = self.0.parts();
        (before.chars().count(), after.chars().count())
    }

    pub(crate) fn line(&mut self) -> &mut LineInput {
        &mut self.0
    }

    fn hidden(&self) -> Redacted {
        Redacted::new(self.0.text())
    }
}

impl LoginForm {
    /// Creates a form for a registry. The cursor starts in the user field, or in the registry field if `host` is empty.
    pub fn new(cluster: ClusterId, host: &str) -> Self {
        let field = if host.is_empty() { LoginField::Host } else { LoginField::User };
        let (user, password) = (LineInput::default(), SecretInput::default());
        Self { cluster, host: LineInput::new(host), user, password, field, wrong: None }
    }

    /// Moves between the fields, or submits the form when enter is pressed in the last field. Returns the login effect
    /// after a valid submission.
    pub(crate) fn run(&mut self, action: Action) -> Option<Effect> {
        let at = LoginField::ALL.iter().position(|field| *field == self.field).unwrap_or(0);
        let last = LoginField::ALL.len() - 1;
        if action == Action::Open && at == last {
            match self.validate() {
                Ok((host, user, password)) => {
                    return Some(Effect::Login { cluster: self.cluster, host, user, password });
                }
                Err((field, why)) => (self.field, self.wrong) = (field, Some(why)),
            }
            return None;
        }
        let action = if action == Action::Open { Action::Down } else { action };
        self.field = LoginField::ALL[motion::moved(action, at, LoginField::ALL.len(), 1)?.min(last)];
        None
    }

    /// Returns the input line of the field that has the cursor.
    pub(crate) fn line(&mut self) -> &mut LineInput {
        match self.field {
            LoginField::Host => &mut self.host,
            LoginField::User => &mut self.user,
            LoginField::Password => self.password.line(),
        }
    }

    /// Validates the form, and returns the registry, the user and the password.
    ///
    /// # Errors
    ///
    /// Returns the first invalid field, and the reason.
    pub(crate) fn validate(&self) -> Result<(String, String, Redacted), (LoginField, &'static str)> {
        let host = host_of(self.host.text())
            .ok_or((LoginField::Host, "enter the registry as `host` or `host:port`, such as ghcr.io"))?;
        let user = self.user.text().trim();
        if user.is_empty() {
            return Err((LoginField::User, "enter a user name"));
        }
        // Basic authentication would cut off the user name at the `:` (RFC 7617).
        if user.contains(':') {
            return Err((LoginField::User, "a user name cannot contain `:`"));
        }
        let password = self.password.hidden();
        if password.reveal().is_empty() {
            return Err((LoginField::Password, "enter a password"));
        }
        Ok((host, user.to_owned(), password))
    }
}

/// Normalizes a typed registry to the form that image references use. The scheme and path are removed, and every name
/// of Docker Hub becomes `docker.io`.
fn host_of(text: &str) -> Option<String> {
    let text = text.trim();
    let text = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://")).unwrap_or(text);
    let host = text.split('/').next().unwrap_or_default().to_lowercase();
    let host = match host.as_str() {
        "index.docker.io" | "registry-1.docker.io" | "hub.docker.com" | "docker.com" => "docker.io",
        host => host,
    };
    let is_host = !host.contains(char::is_whitespace) && !host.contains('@');
    ImageRef::parse(&format!("{host}/image")).ok().filter(|image| is_host && image.host == host).map(|image| image.host)
}

/// Creates a login form with the most likely registry filled in. The candidates, in order, are:
///
/// 1. A registry that refused access and has an image on the screen.
/// 2. Any registry that refused access.
/// 3. The registry of the selected or first image.
pub(crate) fn likely(model: &Model, selection: Selection<'_>, listed: Vec<String>) -> LoginForm {
    let Selection { cluster, image, .. } = selection;
    let selected = image.map(|image| image.text);
    let images = selected.into_iter().chain(listed);
    let hosts: Vec<String> = images.filter_map(|text| ImageRef::parse(&text).ok()).map(|image| image.host).collect();
    let refused: Vec<String> = model.clusters[cluster]
        .facts
        .refused()
        .filter_map(|reference| ImageRef::parse(reference).ok())
        .map(|image| image.host)
        .collect();
    let both = hosts.iter().find(|host| refused.contains(host));
    let host = both.or(refused.first()).or(hosts.first()).cloned().unwrap_or_default();
    LoginForm::new(cluster, &host)
}

/// Edits the field that has the cursor, and clears the validation error.
pub(crate) fn edit(form: &mut LoginForm, change: impl FnOnce(&mut LineInput)) {
    change(form.line());
    form.wrong = None;
}

/// The width of the form in cells, without its frame.
const CELLS: usize = 56;

/// The width of the field labels, in cells.
const LABEL: usize = 10;

/// The note shown below the fields.
const KEPT: &str = "Kept in memory until you quit; never written to disk.";

pub fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, form: &LoginForm) {
    let room = CELLS.min(usize::from(area.width).saturating_sub(6));
    let kept = wrapped(form.wrong.unwrap_or(KEPT), room);
    let lines = LoginField::ALL.len() + 1 + kept.len();
    let several = model.clusters.count() > 1;
    let cluster = model.clusters.get(form.cluster).filter(|_| several);
    let title = cluster.map_or("log in".to_owned(), |cluster| format!("log in for {}", cluster.title()));
    let inner = window(frame, area, model, &title, (room, lines));
    for (at, field) in LoginField::ALL.into_iter().enumerate() {
        draw(frame, inner, at, &line(form, field, model, usize::from(inner.width)).line());
    }
    let role = if form.wrong.is_some() { StyleRole::Error } else { StyleRole::Dim };
    for (at, text) in kept.iter().enumerate() {
        let line = plain_line(model.theme(), usize::from(inner.width), 0, role, text);
        draw(frame, inner, LoginField::ALL.len() + 1 + at, &line);
    }
}

fn line<'t>(form: &LoginForm, field: LoginField, model: &'t Model, room: usize) -> LineBuilder<'t> {
    let is_here = form.field == field;
    let mut pen = LineBuilder::new(model.theme(), room);
    pen.column(if is_here { StyleRole::Accent } else { StyleRole::Dim }, field.label(), LABEL);
    let star = "•";
    let (before, after) = match field {
        LoginField::Host => parts(form.host.parts()),
        LoginField::User => parts(form.user.parts()),
        LoginField::Password => {
            let (before, after) = form.password.lengths();
            (star.repeat(before), star.repeat(after))
        }
    };
    // Only the end of a long line is shown, because typing happens there.
    let most = pen.room().saturating_sub(2);
    let skip = (before.chars().count() + usize::from(!after.is_empty())).saturating_sub(most);
    let before: String = before.chars().skip(skip).collect();
    if skip > 0 {
        pen.put(StyleRole::Dim, "…");
    }
    pen.put(StyleRole::Text, &before);
    if !is_here {
        pen.put(StyleRole::Text, &after);
        return pen;
    }
    let mut rest = after.chars();
    let under = rest.next().map_or(" ".to_owned(), String::from);
    pen.put(StyleRole::Cursor, &under).put(StyleRole::Text, rest.as_str());
    pen
}

fn parts((before, after): (&str, &str)) -> (String, String) {
    (before.to_owned(), after.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_registry_however_it_is_written() {
        for (text, host) in [
            ("ghcr.io", Some("ghcr.io")),
            (" https://GHCR.io/v2/ ", Some("ghcr.io")),
            ("10.77.0.1:5000", Some("10.77.0.1:5000")),
            ("localhost", Some("localhost")),
            ("https://index.docker.io/v1/", Some("docker.io")),
            ("hub.docker.com", Some("docker.io")),
            ("", None),
            ("registry", None),
            ("a b.io", None),
        ] {
            assert_eq!(host_of(text).as_deref(), host, "{text}");
        }
    }

    #[test]
    fn what_is_missing_is_named() {
        let mut login = LoginForm::new(ClusterId::FIRST, "");
        let wrong = |login: &LoginForm| login.validate().unwrap_err().0;
        assert_eq!((login.field, wrong(&login)), (LoginField::Host, LoginField::Host));
        login.host = LineInput::new("ghcr.io");
        assert_eq!(wrong(&login), LoginField::User);
        login.user = LineInput::new("a:b");
        assert_eq!(wrong(&login), LoginField::User);
        login.user = LineInput::new(" ops ");
        assert_eq!(wrong(&login), LoginField::Password);
        login.password.line().paste("s3cret word\n");
        let (host, user, password) = login.validate().unwrap();
        assert_eq!((host.as_str(), user.as_str(), password.reveal()), ("ghcr.io", "ops", "s3cret word"));
        let debug = format!("{login:?} {:?}", login.validate());
        assert!(!debug.contains("s3cret") && debug.matches("***").count() == 2, "{debug}");
        assert_eq!(login.password.lengths(), (11, 0));
    }
}
