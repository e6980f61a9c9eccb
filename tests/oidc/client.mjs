// The certified openid-client as a client of our /oauth routes. It validates the metadata and every response against the RFCs.
// usage: node client.mjs ACCOUNT ID_TOKEN     The token is a member's, of a provider for CI jobs.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";

import { origin } from "../console/browser.mjs";
import { load } from "./modules.mjs";
import { authorize, withBrowser } from "./person.mjs";

const client = await load("openid-client");
const [account, idToken] = process.argv.slice(2);

const EXCHANGE = "urn:ietf:params:oauth:grant-type:token-exchange";
const tokenType = (name) => `urn:ietf:params:oauth:token-type:${name}`;

// RFC 8414, and the headers of RFC 6749, 5.1.
const config = await client.discovery(new URL(origin), "wheelhouse-cli", undefined, client.None(), { algorithm: "oauth2" });
assert(config.serverMetadata().supportsPKCE());
assert(config.serverMetadata().authorization_response_iss_parameter_supported);
const uncached = [];
config[client.customFetch] = async (...request) => {
  const response = await fetch(...request);
  uncached.push(response.headers.get("cache-control") === "no-store");
  return response;
};

// RFC 8252, 7.3: any port.
const listener = createServer((_, response) => response.end("received")).listen(0, "127.0.0.1");
await once(listener, "listening");
const redirect = `http://127.0.0.1:${listener.address().port}/callback`;

/// An authorization request, and what its response is checked with. A change to undefined omits the parameter.
async function request(changes = {}) {
  const checks = { pkceCodeVerifier: client.randomPKCECodeVerifier(), expectedState: `${client.randomState()} &=+%` };
  const challenge = await client.calculatePKCECodeChallenge(checks.pkceCodeVerifier);
  const parameters = { account, redirect_uri: redirect, state: checks.expectedState, code_challenge: challenge, code_challenge_method: "S256" };
  const url = client.buildAuthorizationUrl(config, parameters);
  for (const [name, value] of Object.entries(changes)) {
    if (value === undefined) url.searchParams.delete(name);
    else url.searchParams.set(name, value);
  }
  return { url, checks };
}

const whoami = ({ access_token }) => fetch(`${origin}/v1/whoami`, { headers: { authorization: `Bearer ${access_token}` } });

/// RFC 6749, 4.1, with RFC 7636 and RFC 9207.
async function codeWorksOnce(browser) {
  const { url, checks } = await request();
  const response = await authorize(browser, url, "alice", "Allow");
  const redeem = (at, changes) => client.authorizationCodeGrant(config, at, { ...checks, ...changes });
  await assert.rejects(redeem(response, { pkceCodeVerifier: client.randomPKCECodeVerifier() }), { error: "invalid_grant" });
  await assert.rejects(redeem(new URL(`/other${response.search}`, response)), { error: "invalid_grant" });

  const token = await redeem(response);
  assert.deepEqual([token.token_type, token.refresh_token], ["bearer", undefined]);
  assert(token.expires_in > 3600 && token.expires_in <= 7200, "the provider's login.hours is 2");
  assert.equal((await (await whoami(token)).json()).user, "acme:alice@example.com");

  await assert.rejects(redeem(response), { error: "invalid_grant" });
  assert.equal((await whoami(token)).status, 401, "a second use of the code revokes its token");
}

/// RFC 6749, 4.1.2.1.
async function refusalsReachTheClient(browser) {
  for (const [user, decision] of [["alice", "Deny"], ["mallory"]]) {
    const { url, checks } = await request();
    await assert.rejects(client.authorizationCodeGrant(config, await authorize(browser, url, user, decision), checks), { error: "access_denied" });
  }
  for (const [changes, error] of [
    [{ code_challenge: undefined, code_challenge_method: undefined }, "invalid_request"],
    [{ code_challenge_method: "plain" }, "invalid_request"],
    [{ account: "aaaaaaaaaa" }, "invalid_request"],
    [{ response_type: "token" }, "unsupported_response_type"],
    [{ scope: "admin" }, "invalid_scope"],
  ]) {
    const { url, checks } = await request(changes);
    const location = (await fetch(url, { redirect: "manual" })).headers.get("location");
    await assert.rejects(client.authorizationCodeGrant(config, new URL(location), checks), { error }, JSON.stringify(changes));
  }
}

/// RFC 6749, 4.1.2.1 again. No redirect is followed here.
async function strangeClientsGetNoRedirect() {
  const origins = ["https://app.invalid", "http://localhost:8000", "http://127.0.0.1.invalid", "http://127.0.0.1:80@app.invalid"];
  const uris = [undefined, "http://127.0.0.1:8000/other", ...origins.map((other) => `${other}/callback`)];
  for (const changes of [{ client_id: "other" }, ...uris.map((redirect_uri) => ({ redirect_uri }))]) {
    const response = await fetch((await request(changes)).url, { redirect: "manual" });
    assert.deepEqual([response.status, response.headers.get("location")], [400, null], JSON.stringify(changes));
  }
}

/// RFC 8693, and the errors of RFC 6749, 5.2.
async function tokenIsExchanged() {
  const parameters = { account, subject_token: idToken, subject_token_type: tokenType("id_token") };
  const exchange = (changes) => client.genericGrantRequest(config, EXCHANGE, { ...parameters, ...changes });
  const token = await exchange({ resource: origin, requested_token_type: tokenType("access_token") });
  assert.deepEqual([token.issued_token_type, token.token_type], [tokenType("access_token"), "bearer"]);
  assert(token.expires_in > 3000 && token.expires_in <= 3600, "a job's key lasts an hour");
  assert.equal((await (await whoami(token)).json()).user, "ci:deploy");

  for (const [changes, error] of [
    [{ subject_token: `${idToken.slice(0, idToken.lastIndexOf("."))}.AAAA` }, "invalid_request"],
    [{ subject_token_type: tokenType("saml2") }, "invalid_request"],
    [{ actor_token: idToken, actor_token_type: tokenType("jwt") }, "invalid_request"],
    [{ audience: "https://app.invalid" }, "invalid_target"],
  ]) {
    await assert.rejects(exchange(changes), { error, status: 400 }, Object.keys(changes).join());
  }
  await assert.rejects(client.refreshTokenGrant(config, token.access_token), { error: "unsupported_grant_type" });
  await assert.rejects(client.clientCredentialsGrant(config), { error: "unsupported_grant_type" });
}

try {
  await strangeClientsGetNoRedirect();
  await tokenIsExchanged();
  await withBrowser(async (browser) => {
    await codeWorksOnce(browser);
    await refusalsReachTheClient(browser);
  });
  assert(uncached.length > 0 && uncached.every(Boolean), "every response of the token endpoint has Cache-Control: no-store");
} finally {
  listener.close();
}
