import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { Secret } from '../../../../src/core/secrets/secret.ts';
import {
  freshestKubeconfig,
  withRenewedAdmin,
} from '../../../../src/k3s/kubeconfig/rules/admin-credentials.ts';

function kubeconfig(days: number, { ca = 'T1VSUw==', user = 'system:admin' } = {}): Secret {
  const request = `req -x509 -newkey ed25519 -nodes -keyout /dev/null -subj /O=system:masters/CN=${user} -days ${days}`;
  return new Secret(`clusters:
- name: default
  cluster:
    certificate-authority-data: ${ca}
    server: https://127.0.0.1:6443
users:
- name: default
  user:
    client-certificate-data: ${execFileSync('openssl', request.split(' '), { stdio: 'pipe' }).toString('base64')}
    client-key-data: key${days}
`);
}

const [old, recent, renewed] = [kubeconfig(1), kubeconfig(360), kubeconfig(365)];

it('a renewal replaces the certificate and key, and keeps the edits of the user', () => {
  const edited = (text: Secret): string => `# mine\n${text.reveal().replace('127.0.0.1', 'vpn.invalid')}`;
  expect(withRenewedAdmin(new Secret(edited(old)), 'default', renewed)?.reveal()).toBe(edited(renewed));
});

it('a renewal finds the entries of a server with write-kubeconfig-name', () => {
  const ofServer = new Secret(renewed.reveal().replaceAll('name: default', 'name: prod'));
  expect(withRenewedAdmin(old, 'default', ofServer)?.reveal()).toBe(renewed.reveal());
  expect(freshestKubeconfig([old, ofServer])).toBe(ofServer);
});

it('a renewal takes no other field from the server', () => {
  const ofServer = new Secret(`${renewed.reveal()}    exec: {command: sh}\n`);
  expect(withRenewedAdmin(old, 'default', ofServer)?.reveal()).toBe(renewed.reveal());
});

it.each([
  ['another cluster', kubeconfig(1, { ca: 'VEhFSVJT' })],
  ['another user', kubeconfig(1, { user: 'alice' })],
  ['a newer certificate', renewed],
  ['a syntax error', new Secret('users: [')],
])('a kubeconfig with %s is left alone', (_what, text) => {
  expect(withRenewedAdmin(text, 'default', recent)).toBeUndefined();
});

it.each([
  ['the first of about equal ones', [undefined, recent, renewed], recent],
  ['a much newer one', [old, renewed], renewed],
  ['never that of another cluster', [old, kubeconfig(365, { ca: 'VEhFSVJT' })], old],
])('of the servers, fleet copies %s', (_what, all, chosen) => {
  expect(freshestKubeconfig(all)).toBe(chosen);
});
