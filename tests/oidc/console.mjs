// A viewer signs in to the console with the company's provider, and others are refused with the reason.
// usage: node console.mjs ACCOUNT

import { accessible, check, open } from "../console/browser.mjs";
import { signInAs, withBrowser } from "./person.mjs";

const [account] = process.argv.slice(2);
const WORKLOADS = "/clusters/shop/workloads";

async function viewerSignsIn(page) {
  await page.goto(WORKLOADS);
  await page.getByRole("link", { name: "Use your company account" }).click();
  await page.getByLabel("Account ID").fill(account);
  await accessible(page, "the form for the account");
  await page.getByRole("button", { name: "Continue", exact: true }).click();
  await page.getByRole("link", { name: "Continue with acme" }).waitFor();
  check((await page.locator("a[data-provider]").count()) === 1, "the provider for CI jobs is not offered");
  await accessible(page, "the list of providers");
  await page.getByRole("link", { name: "Continue with acme" }).click();

  const callback = page.waitForRequest(/\/acme\/callback\?/);
  await signInAs(page, "alice");
  await page.waitForURL(WORKLOADS);
  check((await page.locator(".who").textContent()) === "acme:alice@example.com", "the console names the user");
  check((await page.locator("#pods").textContent()).includes("web"), "the viewer sees the pod");
  check((await page.getByRole("link", { name: "Settings", exact: true }).count()) === 0, "the viewer has no link to the settings");
  for (const path of ["/clusters/shop/settings", "/api-keys", "/members"]) {
    check((await page.goto(path)).status() === 403, `the viewer cannot open ${path}`);
  }

  await page.goto("/clusters");
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.waitForURL((url) => url.pathname === "/sign-in");
  check((await page.goto((await callback).url())).status() === 400, "the callback in the browser's history does not sign in again");
  await checkSignedOut(page);
}

async function isRefused(page, user, reason) {
  await page.goto(`/sign-in/${account}/acme`);
  await signInAs(page, user);
  await page.waitForURL(/\/acme\/callback\?/);
  const text = await page.locator("main").textContent();
  check(text.includes(reason), `${user} is not told "${reason}": ${text}`);
  await accessible(page, `the refusal of ${user}`);
  await checkSignedOut(page);
}

async function checkSignedOut(page) {
  await page.goto("/clusters");
  check(new URL(page.url()).pathname === "/sign-in", "there is no session");
}

await withBrowser(async (browser) => {
  await viewerSignsIn(await open(browser));
  await isRefused(await open(browser), "mallory", "is not a member");
  await isRefused(await open(browser), "eve", "the email is not verified");
  await isRefused(await open(browser), "nobody", "access_denied");
});
