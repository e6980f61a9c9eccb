//! `wheelhouse_destination`: a receiver of audit events and notifications.
//!
//! The service returns no secret, but it returns when the destination last changed. So a refresh keeps the whole state while that time is the
//! same, and otherwise forgets the secrets, which makes the next apply send them again.

use async_trait::async_trait;
use serde_json::{Value as Json, json};
use wheelhouse_tenant_types::{Destination, DestinationRequest};

use super::identity_provider::state::{from_api, name_of, to_api};
use crate::framework::{Attribute, Check, Context, Diagnostic, Failure, Kind, Path, Resource, Schema, Value};
use crate::service::{self, LONG, explain, list, patiently, remove};

pub struct DestinationResource;

fn schema() -> Schema {
    let https = |url: &'static str| {
        vec![
            Attribute::text("url", url).required().sensitive(),
            Attribute::text("ca", "PEM-encoded CA certificates. Defaults to the public CAs."),
            Attribute::new("headers", Kind::TextMap, "Sent with each request.").sensitive(),
        ]
    };
    let mut webhook = https("Starts with `https://`.");
    webhook.push(Attribute::text("secret", "Signs requests: `whsec_` and 24 to 64 bytes in base64.").sensitive());
    webhook.push(Attribute::text("format", "Defaults to `EventList`.").check(Check::OneOf(&["EventList", "Slack"])));
    let s3 = vec![
        Attribute::text("url", "`s3://BUCKET/PREFIX`").required(),
        Attribute::text("region", "The bucket's region.").required(),
        Attribute::text("endpoint", "A store other than Amazon S3, which the operator must have allowed."),
        Attribute::text("access_key_id", "ID of a key that may put objects.").required(),
        Attribute::text("secret_access_key", "Its secret.").required().sensitive(),
    ];
    Schema::new(
        "Manages a receiver of audit events and notifications. Set one of `webhook`, `s3` and `otlp`. It must accept a test event.",
        vec![
            Attribute::text("name", "Name of the destination, unique within the account.").required().replaces().check(Check::Length(1, 63)),
            Attribute::new("send", Kind::Texts, "`audit`, `notifications` or both. Defaults to both, and for Slack to `notifications`."),
            Attribute::new("clusters", Kind::Texts, "Names of clusters, in which `*` stands for any characters. Defaults to all."),
            Attribute::new("account", Kind::Bool, "Also the account's own events.").default(true),
            Attribute::new("webhook", Kind::Object(webhook), "Posts events over HTTPS."),
            Attribute::new("s3", Kind::Object(s3), "Puts events into a bucket."),
            Attribute::new("otlp", Kind::Object(https("Starts with `https://`. The path defaults to `/v1/logs`.")), "Sends OTLP log records."),
            Attribute::text("updated", "When it was added or last changed.").computed().follows_changes(),
        ],
    )
}

fn request(wanted: &Json) -> Result<DestinationRequest, Diagnostic> {
    serde_json::from_value(to_api(&schema().attributes, wanted)).map_err(|error| Diagnostic::error("Invalid destination", format!("{error}.")))
}

fn applied(mut state: Json, answer: &Destination) -> Json {
    state["updated"] = json!(answer.updated);
    state
}

/// The state after a refresh.
fn seen(known: Json, answer: &Destination) -> Json {
    if known["updated"] == answer.updated { known } else { from_api(&schema().attributes, &json!(answer), &Json::Null) }
}

async fn find(cx: &Context, name: &str) -> Result<Option<Destination>, Vec<Diagnostic>> {
    service::find(cx, || cx.api.destination(name)).await.map_err(|error| explain(cx, &format!("Failed to read destination {name}"), error))
}

#[async_trait]
impl Resource for DestinationResource {
    const NAME: &'static str = "destination";
    const IDENTITY: &'static [&'static str] = &["name"];
    type State = Json;

    fn schema() -> Schema {
        schema()
    }

    async fn create(cx: &Context, wanted: Json) -> Result<Json, Failure<Json>> {
        let body = request(&wanted)?;
        let name = &body.name;
        if find(cx, name).await?.is_some() {
            let detail = format!("To manage it with Terraform, import it: `terraform import wheelhouse_destination.<label> {name}`.");
            return Err(Diagnostic::error(format!("A destination named {name:?} already exists"), detail).at(Path::attribute("name")).into());
        }
        let mut created = patiently(cx, LONG, || cx.api.create_destination(&body)).await;
        // A retry is refused if only the response to the first attempt was lost.
        if created.as_ref().is_err_and(|error| error.code() == 409) && find(cx, name).await?.is_some() {
            created = patiently(cx, LONG, || cx.api.replace_destination(&body)).await;
        }
        let answer = created.map_err(|error| explain(cx, &format!("Failed to create destination {name}"), error))?;
        Ok(applied(wanted, &answer))
    }

    async fn read(cx: &Context, known: Json) -> Result<Option<Json>, Failure<Json>> {
        let found = find(cx, name_of(&known)).await?;
        Ok(found.map(|answer| seen(known, &answer)))
    }

    async fn update(cx: &Context, _: Json, wanted: Json) -> Result<Json, Failure<Json>> {
        let body = request(&wanted)?;
        let replaced = patiently(cx, LONG, || cx.api.replace_destination(&body)).await;
        let answer = replaced.map_err(|error| explain(cx, &format!("Failed to update destination {}", body.name), error))?;
        Ok(applied(wanted, &answer))
    }

    async fn delete(cx: &Context, known: Json) -> Result<(), Failure<Json>> {
        let name = name_of(&known);
        Ok(remove(cx, LONG, &format!("Failed to delete destination {name}"), || cx.api.delete_destination(name)).await?)
    }

    async fn list(cx: &Context, _: &Value) -> Result<Vec<Json>, Vec<Diagnostic>> {
        Ok(list(cx, "destinations", || cx.api.destinations()).await?.iter().map(|answer| seen(Json::Null, answer)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refresh_keeps_the_secrets_until_the_destination_changes_outside() {
        let s3 = json!({"url": "s3://a", "region": "r", "access_key_id": "id", "secret_access_key": "key", "endpoint": null});
        let wanted = json!({"name": "siem", "account": true, "send": null, "s3": s3});
        let sent = request(&wanted).unwrap().s3.unwrap();
        assert_eq!((sent.access_key_id.as_str(), sent.secret_access_key.as_str()), ("id", "key"));
        let answer = |updated: &str| -> Destination {
            serde_json::from_value(json!({"name": "siem", "updated": updated, "s3": {"url": "s3://a", "accessKeyID": "id"}})).unwrap()
        };
        let state = applied(wanted, &answer("1"));
        assert_eq!(seen(state.clone(), &answer("1")), state);
        let changed = seen(state, &answer("2"));
        assert_eq!((&changed["s3"]["access_key_id"], &changed["s3"]["secret_access_key"]), (&json!("id"), &Json::Null));
    }
}
