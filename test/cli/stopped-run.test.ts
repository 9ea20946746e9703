import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { emptyFolder, fleet } from './run-fleet.ts';

/** Nothing listens on port 1 of this machine. */
const inventory = `k3s_cluster:
  children:
    server:
      hosts:
        s1: {ansible_host: 127.0.0.1, ansible_port: 1}
  vars:
    k3s_version: v1.33.10+k3s1
    token: a-token-for-this-test
    ansible_user: nobody
    cluster_context: k3s-ansible
    artifact_url: http://127.0.0.1:1/releases
    k3s_install_url: http://127.0.0.1:1/install.sh
`;

function refused(args: readonly string[]): string {
  const cwd = emptyFolder();
  writeFileSync(join(cwd, 'arm.yml'), inventory);
  const { code, err } = fleet([...args, '-i', 'arm.yml'], { cwd, env: { HOME: cwd, SSH_AUTH_SOCK: '' } });
  expect(code, err).not.toBe(0);
  return err;
}

const claims = (text: string): number => text.match(/nothing was changed/gi)?.length ?? 0;

test.each(['up', 'up --yes', 'up --yes --all', 'upgrade --yes', 'snapshot save', 'reset --confirm other'])(
  'fleet %s, refused before any change, ends by saying so once',
  (command) => {
    const err = refused(command.split(' '));
    expect(err).toMatch(/\nStopped: nothing was changed\.\n$/);
    expect(claims(err)).toBe(1);
  },
);

test.each([
  ['reset --confirm k3s-ansible', /^error\[WRONG_CLUSTER\].*"arm"/gm],
  ['stop --yes --cluster k3s-ansible', /^warning\[OLD_CLUSTER_NAME\].*"arm"/gm],
])('fleet %s shows the name of the cluster', (command, line) => {
  expect(refused(command.split(' ')).match(line)).toHaveLength(1);
});

// Runs on this very machine, whose lock only root can take.
describe.skipIf(process.getuid?.() !== 0)('a playbook that fails', () => {
  test.each([
    ['before any change', '{debug: {msg: hello}}', 1],
    ['after a change', '{copy: {dest: "{{ playbook_dir }}/file", content: x}}', 0],
    ['after a command that claims to change nothing', '{command: "true", changed_when: false}', 0],
    ['in a command', '{command: "false"}', 0],
  ])('%s', (_, task, expected) => {
    const cwd = emptyFolder();
    const play = `- {hosts: all, gather_facts: false, tasks: [${task}, {fail: {msg: enough}}]}\n`;
    writeFileSync(join(cwd, 'book.yml'), play);
    const local = ['-i', 'a,', '-c', 'local', '-e', 'ansible_become=false'];
    const { code, err } = fleet(['play', 'book.yml', ...local], { cwd });
    expect([code, claims(err)]).toEqual([1, expected]);
  });

  test('with --check, after a command that runs in check mode too', () => {
    const cwd = emptyFolder();
    const task = '{command: "true", check_mode: false, changed_when: false}';
    writeFileSync(
      join(cwd, 'book.yml'),
      `- {hosts: all, gather_facts: false, tasks: [${task}, {fail: {msg: enough}}]}\n`,
    );
    const { code, out, err } = fleet(['play', 'book.yml', '--check', '-i', 'a,', '-c', 'local'], { cwd });
    expect([code, claims(out + err)]).toEqual([1, 0]);
  });
});
