// A person signs up, makes a cluster and sees it become ready, uses it, and deletes it. Every page is looked at in light and dark, kept as a picture, and
// checked with axe-core. Anything that the browser complains of, as a breach of the content security policy, fails the story.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { accessible, check, launch, open, signUp } from "./browser.mjs";

const artefacts = process.env.CONSOLE_ARTEFACTS;
const scratch = mkdtempSync(join(tmpdir(), "console-"));
const complaints = [];
const began = Date.now();

function say(text) {
  console.log(`${((Date.now() - began) / 1000).toFixed(1).padStart(5)} s  ${text}`);
}

function listen(page) {
  page.on("console", (message) => {
    // A page that answers 404 or 422 on purpose is told of too.
    if (message.type() === "error" && !/the server responded with a status of 4\d\d/.test(message.text())) complaints.push(message.text());
  });
  page.on("pageerror", (error) => complaints.push(String(error)));
}

/// Keeps the page in both schemes and at the width of a phone, and checks each.
async function look(page, name) {
  // Chromium draws a tab in the background once a second, and every screenshot and click waits for frames.
  await page.bringToFront();
  for (const colorScheme of ["light", "dark"]) {
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    await page.screenshot({ path: join(artefacts, `${name}-${colorScheme}.png`), fullPage: true });
    await accessible(page, `${name}, ${colorScheme}`);
  }
  await page.emulateMedia({ colorScheme: "light", reducedMotion: "reduce" });
  const desktop = page.viewportSize();
  await page.setViewportSize({ width: 390, height: 800 });
  await page.screenshot({ path: join(artefacts, `${name}-phone.png`), fullPage: true });
  const overflows = () => [...document.querySelectorAll("html, .scroll, .rows, .tabs")].some((element) => element.scrollWidth > element.clientWidth);
  check(!(await page.evaluate(overflows)), `${name} is cut off on a phone`);
  await page.setViewportSize(desktop);
}

async function story(browser) {
  const page = await open(browser, { timezoneId: "Asia/Tokyo" });
  listen(page);

  await page.goto("/");
  check(new URL(page.url()).pathname === "/sign-in", "whoever comes is asked to sign in");
  await look(page, "sign-in");
  await page.getByLabel("API key").fill("whk_wrong");
  await page.getByRole("button", { name: "Sign in" }).click();
  check((await page.locator("#key-error").textContent()).includes("not valid"), "a wrong key is refused beside its field");
  check(await page.locator("#key").evaluate((element) => element === document.activeElement), "the wrong field has the focus");
  await look(page, "sign-in-refused");

  await page.getByRole("link", { name: "Sign up" }).click();
  await look(page, "sign-up");
  const key = await signUp(page, "acme");
  check(/^whk_[a-z2-7]{18}_[\w-]{43}$/.test(key), `the key is shown: ${key}`);
  await page.getByRole("button", { name: "Copy API key" }).click();
  check((await page.evaluate(() => navigator.clipboard.readText())) === key, "the key is copied");
  await look(page, "welcome");
  say("signed up");

  await page.getByRole("link", { name: "I saved it, continue" }).click();
  await page.getByText("No clusters yet").waitFor();
  await look(page, "clusters-empty");
  const list = await page.context().newPage();
  listen(list);
  await list.goto("/clusters");
  await list.evaluate(() => { window.untouched = true; });
  await page.bringToFront();

  await page.getByRole("link", { name: "Create your first cluster" }).click();
  await look(page, "new-cluster");
  await page.getByLabel("Name").fill("Not_a_name");
  await page.getByRole("button", { name: "Create cluster" }).click();
  await page.locator("#name-error").waitFor();
  await look(page, "new-cluster-refused");
  await page.getByLabel("Name").fill("demo");
  await page.getByRole("button", { name: "Create cluster" }).click();
  await page.waitForURL("**/clusters/demo");
  await page.evaluate(() => { window.untouched = true; });
  const asked = Date.now();
  await page.screenshot({ path: join(artefacts, "cluster-being-made-light.png"), fullPage: true });
  await page.locator("#state", { hasText: "Ready" }).waitFor();
  await page.locator("#conditions", { hasText: "accepts reads and writes" }).waitFor();
  await page.getByRole("heading", { name: "Healthy" }).waitFor();
  await page.getByRole("img", { name: "API requests over the last 1h" }).waitFor();
  await page.locator("#facts", { hasText: "3 of 3 ready" }).waitFor();
  check(await page.evaluate(() => window.untouched), "it became ready without the page being loaded again");
  await list.locator("#clusters", { hasText: "Ready" }).waitFor();
  check(await list.evaluate(() => window.untouched), "the list shows it as well");
  say(`ready, ${Date.now() - asked} ms after its page was there`);
  await look(page, "cluster");
  await look(list, "clusters");
  await page.bringToFront();

  await page.getByRole("link", { name: "Connect", exact: true }).click();
  await look(page, "kubeconfigs-empty");
  await page.getByLabel("Description").fill("my laptop");
  await page.getByLabel("Valid for").selectOption("28800");
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Download kubeconfig" }).click()]);
  check(download.suggestedFilename() === "demo.kubeconfig", `it is called ${download.suggestedFilename()}`);
  const kubeconfig = join(scratch, "demo.kubeconfig");
  await download.saveAs(kubeconfig);
  const kubectl = (...words) => execFileSync("kubectl", ["--kubeconfig", kubeconfig, ...words], { encoding: "utf8", env: { ...process.env, KUBECACHEDIR: scratch } });
  check(kubectl("get", "namespaces", "-o", "name").includes("namespace/kube-system"), "kubectl works with it");
  await page.getByRole("cell", { name: "my laptop" }).waitFor();
  await look(page, "kubeconfigs");
  say("a kubeconfig works");

  await page.getByRole("link", { name: "Node tokens" }).click();
  await look(page, "node-tokens-empty");
  await page.getByLabel("Description").fill("rack 12");
  await page.getByRole("button", { name: "Create node token" }).click();
  const command = await page.locator("#join-command").textContent();
  check(/^wheelhouse-node join \S+ --server-name \S+ --token [a-z0-9]{6}\.[a-z0-9]{16} --ca-cert-hash sha256:[0-9a-f]{64}$/.test(command), command);
  await page.getByRole("button", { name: "Copy command that joins a machine" }).click();
  check((await page.evaluate(() => navigator.clipboard.readText())) === command, "the command is copied");
  await look(page, "node-tokens");
  const [script] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Download a join script" }).click()]);
  check(script.suggestedFilename() === "join.sh", `it is called ${script.suggestedFilename()}`);
  await page.getByRole("cell", { name: "join script" }).waitFor();

  await page.getByRole("link", { name: "Nodes", exact: true }).click();
  await page.getByText("Pods need a node").waitFor();
  await look(page, "nodes-empty");
  await page.evaluate(() => { window.untouched = true; });
  for (const [name, status, message] of [["vm-1", "True", "kubelet is posting ready status"], ["vm-2", "False", "container runtime is down"]]) {
    execFileSync("kubectl", ["--kubeconfig", kubeconfig, "create", "-f", "-"], { input: JSON.stringify({ apiVersion: "v1", kind: "Node", metadata: { name } }) });
    const conditions = [{ type: "Ready", status, reason: "KubeletReady", message, lastHeartbeatTime: "2038-01-01T00:00:00Z", lastTransitionTime: "2026-01-01T00:00:00Z" }];
    const allocatable = { cpu: "4", memory: "8138696Ki", pods: "110" };
    const nodeInfo = { kubeletVersion: "v1.36.0", architecture: "", bootID: "", containerRuntimeVersion: "", kernelVersion: "", kubeProxyVersion: "", machineID: "", operatingSystem: "", osImage: "", systemUUID: "" };
    const patch = { status: { conditions, allocatable, nodeInfo, addresses: [{ type: "InternalIP", address: `10.0.0.${name.at(-1)}` }] } };
    kubectl("patch", "node", name, "--subresource=status", "--type=merge", "-p", JSON.stringify(patch));
  }
  kubectl("create", "deployment", "web", "--image=nginx", "--replicas=2");
  await page.getByRole("row", { name: "vm-1" }).getByText("Ready", { exact: true }).waitFor();
  await page.getByText("container runtime is down").waitFor();
  check(await page.evaluate(() => window.untouched), "nodes appear without the page being loaded again");
  say("nodes joined, and were seen to");
  await page.getByRole("link", { name: "New node group" }).click();
  await page.getByLabel("Name").fill("workers");
  // Nobody here makes instances: the group says so.
  await page.getByLabel("Provider").selectOption("ec2");
  await page.getByLabel("Instance types").fill("m7g.large, m6g.large");
  await page.getByLabel("Machines").fill("3");
  await page.getByLabel("Maximum").fill("1");
  await page.getByRole("button", { name: "Create node group" }).click();
  await page.locator(".error").first().waitFor();
  await look(page, "new-node-group-refused");
  await page.getByLabel("Machines").fill("1");
  await page.getByLabel("Maximum").fill("2");
  await page.getByRole("button", { name: "Create node group" }).click();
  await page.getByText("The node group was created").waitFor();
  await page.waitForURL((url) => !url.searchParams.has("done"));
  await page.getByLabel("Machines of workers").fill("2");
  const changed = await page.request.fetch("/v1/clusters/demo/node-groups/workers", { method: "PATCH", data: { max: 3 }, headers: { authorization: `Bearer ${key}` } });
  check(changed.ok(), await changed.text());
  await page.getByText("From 0 to 3").waitFor();
  check((await page.getByLabel("Machines of workers").inputValue()) === "2", "what is being typed stays when somebody else changes the group");
  await page.getByRole("button", { name: "Resize workers" }).click();
  await page.getByText("The node group is being resized").waitFor();
  check((await page.getByLabel("Machines of workers").inputValue()) === "2", "it was resized");
  await look(page, "nodes");
  await page.getByRole("link", { name: "Edit node group workers" }).click();
  await page.getByLabel("Maximum").fill("4");
  await page.getByLabel("Node labels").fill("pool=web");
  await look(page, "edit-node-group");
  await page.getByRole("button", { name: "Save changes" }).click();
  await page.getByText("replaces 2 machines").waitFor();
  await look(page, "edit-node-group-confirm");
  await page.getByRole("button", { name: "Change node group" }).click();
  await page.getByText("From 0 to 4").waitFor();
  await page.locator("summary", { hasText: "Delete" }).click();
  await page.getByRole("button", { name: "Delete node group workers" }).click();
  await page.getByText("The node group is being deleted").waitFor();
  await page.getByText("No node groups").waitFor();
  say("a node group was made, resized and deleted");

  await page.getByRole("link", { name: "Events" }).click();
  for (let tries = 0; tries < 40 && !(await page.getByText("SuccessfulCreate").count()); tries++) await page.reload();
  check(await page.getByText("SuccessfulCreate").count(), "events are shown");
  await look(page, "events");
  await page.getByLabel("Filter events").fill("scaled");
  await page.getByRole("button", { name: "Filter" }).click();
  await page.waitForURL(/q=scaled/);
  check((await page.locator(".events b").allTextContents()).join() === "ScalingReplicaSet", "events are filtered");

  await page.getByRole("link", { name: "Overview" }).click();
  await page.getByRole("link", { name: "Node vm-2" }).waitFor();
  await look(page, "cluster-with-issues");
  await page.getByRole("link", { name: "Logs of web" }).click();
  await page.getByText("No logs").waitFor();
  await look(page, "logs-unavailable");
  await page.keyboard.press("Control+k");
  await page.keyboard.type("deployment web\n");
  await page.waitForURL(/search/);
  await look(page, "search");
  await page.getByRole("link", { name: "web Deployment in demo" }).click();
  await page.getByRole("heading", { name: "Pods 2" }).waitFor();
  await look(page, "workloads");
  await page.getByRole("link", { name: "YAML of web", exact: true }).click();
  await page.locator("#yaml", { hasText: "kind: Deployment" }).waitFor();
  await look(page, "yaml");
  await page.getByRole("link", { name: "Services" }).click();
  await page.getByRole("link", { name: "YAML of kubernetes", exact: true }).waitFor();
  await look(page, "services");
  say("workloads were found");

  await page.getByRole("link", { name: "Usage" }).click();
  check((await page.locator(".figure").first().textContent()).includes("1 of 5"), "usage is told");
  await look(page, "usage");

  await page.getByRole("link", { name: "API keys" }).click();
  await page.getByLabel("Description").fill("CI");
  await page.getByLabel("Role", { exact: true }).selectOption("owner");
  await page.getByRole("button", { name: "Create API key" }).dblclick();
  const second = await page.locator("#secret").textContent();
  await look(page, "api-keys");
  await page.goto("/usage");
  await page.goBack();
  await page.getByText("no longer available").waitFor();
  await page.reload();
  check(!(await page.content()).includes(second), "Back and a reload do not show the key again");
  check((await page.getByRole("cell", { name: "CI", exact: true }).count()) === 1, "a double click, Back and a reload make one key");
  await look(page, "api-keys-reloaded");

  // Somebody else, with the second key, in a browser without scripts first and then with them.
  const plain = await open(browser, { javaScriptEnabled: false });
  await plain.goto("/clusters/demo");
  await plain.getByLabel("API key").fill(second);
  await plain.getByRole("button", { name: "Sign in" }).click();
  check(new URL(plain.url()).pathname === "/clusters/demo", "signing in leads to the page that was wanted");
  check((await plain.locator("#state").textContent()).includes("Ready"), "the page reads without scripts");
  await plain.getByRole("link", { name: "API keys" }).click();
  await plain.getByLabel("Description").fill("made without scripts");
  await plain.getByRole("button", { name: "Create API key" }).click();
  check(await plain.getByRole("cell", { name: "made without scripts" }).count(), "forms work without scripts");
  await plain.screenshot({ path: join(artefacts, "without-scripts-light.png"), fullPage: true });
  const other = await open(browser);
  listen(other);
  await other.goto("/sign-in");
  await other.getByLabel("API key").fill(second);
  await other.getByRole("button", { name: "Sign in" }).click();
  await other.getByRole("cell", { name: "Ready" }).waitFor();
  await page.goto("/api-keys");
  const row = page.getByRole("row").filter({ has: page.getByRole("cell", { name: "CI", exact: true }) });
  await row.locator("summary").click();
  await look(page, "api-keys-revoke");
  await row.getByRole("button", { name: /^Revoke/ }).click();
  await page.getByRole("heading", { name: /^Revoke API key/ }).waitFor();
  await look(page, "api-keys-choice");
  await page.getByRole("button", { name: "Revoke them too" }).click();
  await page.getByText("Revoked 2 credentials").waitFor();
  await other.waitForURL((url) => url.pathname === "/sign-in");
  say("revoking a key signed its other user out, whose page was open");

  await page.goto("/clusters/demo/settings");
  await look(page, "settings");
  await page.getByRole("link", { name: "Upgrade or roll back…" }).click();
  await page.getByRole("link", { name: "Check an upgrade…" }).click();
  await page.getByRole("heading", { name: "Upgrade from v1.36 to v1.37?" }).waitFor();
  await look(page, "version");
  await page.goto("/clusters/demo/settings");
  await page.getByRole("link", { name: "Suspend cluster…" }).click();
  await page.getByRole("button", { name: "Suspend cluster" }).waitFor();
  await look(page, "suspend");
  await page.getByRole("link", { name: "Cancel" }).click();
  await page.getByText("5 replicas").click();
  await page.getByRole("button", { name: "Change replicas" }).click();
  await page.getByText("The number of replicas was changed").waitFor();
  await list.locator("#clusters", { hasText: "of 5" }).waitFor();
  await list.locator("#clusters", { hasText: "Degraded" }).waitFor();
  await list.locator("#clusters", { hasText: "Needs attention" }).waitFor();
  await page.getByRole("link", { name: "Overview" }).click();
  await page.locator("#conditions", { hasText: "enough hosts" }).waitFor();
  await look(page, "cluster-without-hosts");

  // By keyboard alone: the first stop is the link past the navigation.
  await page.keyboard.press("Tab");
  check((await page.evaluate(() => document.activeElement.textContent)) === "Skip to the content", "the first stop is the skip link");
  await page.keyboard.press("Enter");
  await page.keyboard.press("Tab");
  check(await page.evaluate(() => document.querySelector("main").contains(document.activeElement)), "it leads past the navigation");

  await page.goto("/clusters/nothing");
  await page.getByRole("link", { name: "API keys" }).waitFor();
  await look(page, "not-found");

  await page.goto("/clusters/demo/backups");
  await page.getByRole("link", { name: "Restore in place…" }).click();
  await page.getByLabel("Moment").fill("latest");
  await page.getByLabel("Type demo to confirm").fill("demo");
  await page.getByRole("button", { name: "Restore cluster" }).click();
  await page.locator("#restore", { hasText: "Succeeded" }).waitFor();
  await page.getByRole("group", { name: "Table of periods" }).waitFor();
  await look(page, "backups");
  await page.getByRole("link", { name: "Restore a namespace…" }).click();
  await page.getByLabel("Namespace").fill("default");
  // The present in Tokyo, which would be the future in UTC.
  await page.getByLabel("Date and time in Asia/Tokyo").evaluate((picker) => { picker.value = picker.max; });
  await look(page, "restore-namespace");
  await page.getByRole("button", { name: "Preview" }).click();
  await page.getByRole("heading", { name: "Preview for namespace default" }).waitFor();
  say("restored");

  await page.goto("/clusters/demo/settings");
  await page.getByRole("link", { name: "Delete this cluster…" }).click();
  await page.getByLabel("Type demo to confirm").fill("dem");
  await page.getByRole("button", { name: "Delete cluster" }).click();
  check(await page.locator("#confirmation:invalid").count(), "a name that is not typed in full is not sent");
  await look(page, "delete");
  await page.getByLabel("Type demo to confirm").fill("demo");
  await page.getByRole("button", { name: "Delete cluster" }).click();
  await page.getByText("The cluster is being deleted").waitFor();
  await page.getByText("No clusters yet").waitFor();
  await list.getByText("No clusters yet").waitFor();
  check(await list.evaluate(() => window.untouched), "the list was never loaded again");
  await page.getByRole("link", { name: "Undelete… demo" }).waitFor();
  say("deleted");

  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByText("You are signed out").waitFor();
  await page.goto("/usage");
  check(new URL(page.url()).pathname === "/sign-in", "whoever signed out is out");
  await list.waitForURL((url) => url.pathname === "/sign-in");
  check(complaints.length === 0, `the browser complained:\n${complaints.join("\n")}`);
}

const browser = await launch();
try {
  await story(browser);
} catch (error) {
  console.error(error);
  for (const context of browser.contexts()) {
    for (const [index, page] of context.pages().entries()) {
      await page.screenshot({ path: join(artefacts, `failed-${browser.contexts().indexOf(context)}-${index}.png`) }).catch(() => {});
      console.error(page.url());
    }
  }
  if (complaints.length > 0) console.error(complaints.join("\n"));
  process.exitCode = 1;
} finally {
  await browser.close();
  rmSync(scratch, { recursive: true, force: true });
}
