import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { writeProject } from '../ansible/playbook/project.ts';
import { haveSshd, makeKey, type Sshd, startSshd } from '../ssh/sshd.ts';
import { type Ended, fleet } from './run-fleet.ts';

/** How the command line says who logs in, against a real sshd. */

const USER = 'fleet-t-login';
let sshd: Sshd;

beforeAll(async () => {
  if (haveSshd()) sshd = await startSshd({ users: { [USER]: 'unused' } });
});
afterAll(() => sshd?.stop());

/** An inventory whose one host is the sshd of this test. */
function writeInventory(hostVars = ''): string {
  const inventory = join(sshd.dir, 'hosts');
  writeFileSync(
    inventory,
    `node1 ansible_host=127.0.0.1 ansible_port=${sshd.port} ansible_ssh_common_args="-F none -o UserKnownHostsFile=${sshd.knownHosts} -o IdentityAgent=none" ${hostVars}\n`,
  );
  return inventory;
}

function whoami(flags: readonly string[], hostVars = ''): Ended {
  return fleet(['run', '-i', writeInventory(hostVars), ...flags, '--', 'id -un'], {
    env: { HOME: sshd.dir },
  });
}

describe.skipIf(!haveSshd())('fleet run', () => {
  test('-u and --private-key log in as that user with that key', () => {
    expect(whoami(['-u', USER, '--private-key', sshd.key])).toMatchObject({ code: 0, out: `${USER}\n` });
  });

  test("a host's own variables outrank both", () => {
    const own = `ansible_user=${USER} ansible_private_key_file=${sshd.key}`;
    const nobodys = makeKey(sshd.dir, 'nobodys');
    expect(whoami(['-u', 'nobody', '--private-key', nobodys], own)).toMatchObject({
      code: 0,
      out: `${USER}\n`,
    });
  });

  test('ansible.cfg gives the inventory, the user and the key', () => {
    const settings = `[defaults]\ninventory = ${writeInventory()}\nremote_user = ${USER}\nprivate_key_file = ${sshd.key}\n`;
    const cwd = writeProject({ 'ansible.cfg': settings });
    const ended = fleet(['run', '--', 'id -un'], { cwd, env: { HOME: sshd.dir } });
    expect(ended).toMatchObject({ code: 0, out: `${USER}\n` });
  });

  test('a key that the host refuses, and one that does not exist, are named', () => {
    const closed = whoami(['-u', USER, '--private-key', makeKey(sshd.dir, 'closed')]);
    expect(closed.code).toBe(1);
    expect(closed.err).toContain('error[AUTH_FAILED]');
    const missing = whoami(['-u', USER, '--private-key', join(sshd.dir, 'none')]);
    expect(missing.code).not.toBe(0);
    expect(missing.err).toContain(join(sshd.dir, 'none'));
  });
});

describe.skipIf(!haveSshd())(
  'fleet play gathers facts as remote_user, if a file that they may select has an error',
  () => {
    function play(files: Readonly<Record<string, string>>): Ended {
      const tasks = [{ debug: { msg: 'begun' } }, { include_tasks: '{{ ansible_os_family }}.yml' }];
      const cwd = writeProject({
        ...files,
        'site.yml': JSON.stringify([{ hosts: 'all', remote_user: USER, tasks }]),
      });
      return fleet(
        ['play', 'site.yml', '-i', writeInventory(), '--private-key', sshd.key, '--output', 'json'],
        {
          cwd,
          env: { HOME: sshd.dir },
        },
      );
    }
    const unsupported = '- docker_image: {name: a}\n';

    test('and runs no task if the host selects it', () => {
      const { code, out, err } = play({ 'Debian.yml': unsupported });
      expect(code).toBe(64);
      expect(out + err).toContain('PLAYBOOK_STEP_UNKNOWN');
      expect(out).not.toContain('begun');
    });

    test('and runs without a warning if the host selects another', () => {
      const { code, out, err } = play({ 'Debian.yml': '- ping:\n', 'RedHat.yml': unsupported });
      expect({ code, err }).toEqual({ code: 0, err: '' });
      expect(out).toContain('begun');
      expect(out).not.toContain('PLAYBOOK_STEP_UNKNOWN');
    });
  },
);
