//! The endpoints `/configs` and `/secrets`.

use super::filters::Filters;
use super::{EngineCall, HandlerResult, array};
use crate::world::render::config;
use crate::world::{ConfigOrSecret, World};

pub(super) fn list(world: &World, call: &EngineCall, store: ConfigOrSecret) -> HandlerResult {
    let filters = Filters::read(call, &["id", "label", "name", "names"])?;
    let found = world.configs(store).filter(|object| {
        let label = |key: &str| object.labels.get(key).map(String::as_str);
        filters.any("id", |id| object.id.starts_with(id))
            && filters.any("name", |name| object.name.starts_with(name))
            && filters.any("names", |name| object.name == name)
            && filters.labels("label", label)
    });
    Ok((200, array(found.map(|object| config(object, store == ConfigOrSecret::Configs)))))
}

pub(super) fn one(world: &World, name: &str, store: ConfigOrSecret) -> HandlerResult {
    Ok((200, config(world.find_config(store, name)?, store == ConfigOrSecret::Configs)))
}

pub(super) fn create(world: &mut World, call: &EngineCall, store: ConfigOrSecret) -> HandlerResult {
    let spec = call.json()?;
    let id = world.create_config(store, &spec)?;
    Ok((201, format!("{{\"ID\":\"{id}\"}}")))
}

pub(super) fn update(world: &mut World, call: &EngineCall, store: ConfigOrSecret, name: &str) -> HandlerResult {
    let spec = call.json()?;
    let version = call.version(store.word())?;
    world.update_config(store, name, version, &spec).map(|()| (200, String::new()))
}
