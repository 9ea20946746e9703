import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Secret } from '../../src/core/secrets/secret.ts';
import { raw } from '../../src/core/shell.ts';
import { connect } from '../../src/ssh/connect.ts';
import type { Answer, Become } from '../../src/ssh/connection.ts';
import { resolveTarget } from '../../src/ssh/target.ts';
import { nodePasswords } from '../fleet/image.ts';
import { endedAs } from './fleet-cli.ts';
import { clusterNodes, type Lab, on, remains, startLab } from './lab.ts';

/** A node with the real sudo-rs and uutils' coreutils, as Ubuntu has them from 25.10 on. */

let lab: Lab;
const onNode = (script: string): Promise<string> => on(lab, 'server-1', script);

beforeAll(async () => {
  lab = await startLab({ servers: 1, family: 'rust-tools', user: 'ops', vars: { hosts_entries: true } });
  await onNode(`useradd -m guest && echo guest:guest-password | chpasswd && cp -r ~ops/.ssh ~guest && chown -R guest ~guest
    sed -i 's/^auth.*pam_unix.so/& nodelay/' /etc/pam.d/common-auth`);
});

afterAll(() => lab?.stop());

describe.each(['ssh2', 'openssh'] as const)('sudo-rs over %s', (transport) => {
  async function run(
    login: string,
    password?: string,
    user = 'root',
    script = 'echo "$(id -un) $HOME"; cat',
    deadlineMs = 30_000,
  ): Promise<Answer> {
    const { nodes } = lab;
    const target = await resolveTarget({
      name: 'server-1',
      ansible_host: nodes.node('server-1').address,
      ansible_user: login,
      ansible_ssh_private_key_file: nodes.key,
      ansible_ssh_common_args: `-F none -o UserKnownHostsFile=${nodes.knownHostsFile}`,
      fleet_ssh_transport: transport,
    });
    const connection = await connect(target);
    const become: Become = {
      method: 'sudo',
      user,
      password: password === undefined ? undefined : new Secret(password),
    };
    return connection
      .run(raw(script), { become, deadlineMs, stdin: 'input' })
      .finally(() => connection.close());
  }

  test.each([
    ['the right password', 'ops', nodePasswords.ops, 'root', 'root /root'],
    ['another user than root', 'ops', nodePasswords.ops, 'debian', 'debian /home/debian'],
    ['NOPASSWD', 'debian', undefined, 'root', 'root /root'],
    ['a password that it does not ask for', 'debian', 'unused', 'root', 'root /root'],
  ])('works with %s', async (_, login, password, user, identity) => {
    expect(await run(login, password, user)).toEqual({ stdout: `${identity}\ninput`, stderr: '', code: 0 });
  });

  test.each([
    ['a wrong password', 'ops', 'wrong-one', 'BECOME_PASSWORD_WRONG', 'Correct ansible_become_password'],
    ['a missing password', 'ops', undefined, 'BECOME_PASSWORD_MISSING', 'Add -K'],
    ['a user without a rule', 'guest', 'guest-password', 'BECOME_FAILED', 'Allow it in the sudoers'],
  ])('names %s', async (_, login, password, code, fix) => {
    await expect(run(login, password)).rejects.toMatchObject({ code, fix: expect.stringContaining(fix) });
  });

  test('ends with a script that is killed at its deadline', async () => {
    await expect(run('ops', nodePasswords.ops, 'root', 'sleep 777', 2000)).rejects.toMatchObject({
      code: 'COMMAND_TIMED_OUT',
    });
    await onNode(`timeout 30 sh -c 'while pgrep -x sudo || pgrep -fx "sleep 777"; do sleep 0.1; done'`);
  });
});

test('up, up again and reset, with a secure_path that lacks k3s', async () => {
  await onNode(
    `sed -i 's#^Defaults[[:space:]]*secure_path.*#Defaults secure_path = /usr/sbin:/usr/bin#' /etc/sudoers`,
  );
  const state = 'cat /etc/hosts; ls /etc/sudoers.d /etc/sysctl.d /usr/local/bin';
  const before = await onNode(state);
  await lab.cli.up();
  expect((await clusterNodes(lab.cli))['server-1']).toMatchObject({ ready: true });
  expect(await onNode("su -c 'sudo -n k3s --version' debian")).toContain('k3s version');
  expect(endedAs((await lab.cli.up()).events, 'changed', 'failed')).toEqual([]);
  await lab.cli.run(['reset', '--yes', '--confirm', 'k3s-ansible'], { expect: 0 });
  expect(await onNode(state)).toBe(before);
  expect(await remains(lab, lab.nodes.node('server-1'))).toEqual([]);
});
