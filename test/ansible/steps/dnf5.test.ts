import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { packages } from '../../../src/ansible/facts/package.ts';
import {
  dnf,
  installScript,
  refreshLists,
  removeScript,
} from '../../../src/ansible/steps/package-scripts.ts';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import { upgradeAllScripts } from '../../../src/ansible/steps/upgrade-all.ts';
import { lines, type ShellScript, sh } from '../../../src/core/shell.ts';
import { stepNamed } from '../../../src/k3s/all-steps/step-library.ts';
import { hostView, runIn } from './here.ts';

/** No machine of the tests can have dnf5, so command lines are checked by the rules of its argument parser. */

/**
 * The options of dnf5 5.2.5 (Fedora 41), with its aliases. Those of a command are accepted only after the command.
 * @see https://github.com/rpm-software-management/dnf5/blob/5.2.5.0/dnf5/main.cpp
 */
const general = new Set(
  `-h -q -C -y -x help config quiet cacheonly refresh repofrompath setopt setvar assumeyes assumeno best no-best nobest no-docs exclude
enable-repo enablerepo disable-repo disablerepo repo no-gpgchecks nogpgcheck no-plugins enable-plugin enableplugin disable-plugin disableplugin
comment installroot releasever forcearch`.split(/\s+/),
);
const transaction =
  'allowerasing skip-unavailable allow-downgrade no-allow-downgrade downloadonly offline store';
const ofCommand: Readonly<Record<string, ReadonlySet<string>>> = {
  install: new Set(`${transaction} skip-broken`.split(' ')),
  upgrade: new Set(`${transaction} minimal destdir`.split(' ')),
  update: new Set(`${transaction} minimal destdir`.split(' ')),
  remove: new Set(['no-autoremove', 'offline', 'store']),
  makecache: new Set(),
  clean: new Set(),
  repoquery: new Set(['upgrades', 'latest-limit', 'queryformat', 'available', 'installed']),
};

/** The first word that dnf5 refuses. */
function refused(line: string): string | undefined {
  let command: string | undefined;
  for (const word of line.split(' ')) {
    const option = /^--([^=]+)/.exec(word)?.[1] ?? (word.startsWith('-') ? word : undefined);
    if (option !== undefined) {
      if (!general.has(option) && ofCommand[command ?? '']?.has(option) !== true) return word;
    } else if (command === undefined) {
      if (!(word in ofCommand)) return word;
      command = word;
    }
  }
  return undefined;
}

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'fleet-dnf5-'));
  writeFileSync(join(folder, 'dnf'), `#!/bin/sh\necho "$@" | head -n 1 >> ${folder}/said\n`);
  chmodSync(join(folder, 'dnf'), 0o755);
});
afterAll(() => rmSync(folder, { recursive: true }));

/** Runs a script with a dnf that only notes how it is called. */
function calls(script: ShellScript): readonly string[] {
  writeFileSync(join(folder, 'said'), '');
  runIn('dash', lines(sh`PATH=${folder}:$PATH`, script));
  return readFileSync(join(folder, 'said'), 'utf8').trim().split('\n');
}

const everyOption = {
  ...{ exclude: 'a,b', disable_excludes: 'all', allowerasing: true, nobest: true, skip_broken: true },
  ...{
    cacheonly: true,
    releasever: '41',
    conf_file: '/etc/dnf/x.conf',
    enable_plugin: 'p',
    disable_plugin: 'q',
  },
  ...{
    sslverify: false,
    disable_gpg_check: true,
    install_weak_deps: false,
    enablerepo: 'r',
    disablerepo: 's',
  },
};
const seen = {
  packages: {
    manager: 'dnf',
    installed: new Map([['nano', '8']]),
    upgrades: new Map(),
    listsAgeS: undefined,
  },
};
function scriptOfStep(args: Record<string, unknown>): ShellScript {
  const step = stepNamed('dnf');
  if (step === undefined) throw new Error('no step dnf');
  const plan = step.plan(seen, readArguments<unknown>(step, args), hostView());
  if (plan.verdict !== 'change') throw new Error(plan.because);
  return lines(...plan.actions.flatMap((action) => (action.kind === 'run' ? [action.script] : [])));
}

test.each<[string, () => ShellScript]>([
  ['installs', () => installScript('dnf', ['curl'], false, {})],
  ['installs with every option', () => scriptOfStep({ name: ['curl'], ...everyOption })],
  ['upgrades with every option', () => scriptOfStep({ name: ['curl'], state: 'latest', ...everyOption })],
  ['removes', () => removeScript('dnf', ['curl'], {})],
  ['removes with every option', () => scriptOfStep({ name: ['nano'], state: 'absent', ...everyOption })],
  ['refreshes with every option', () => scriptOfStep({ update_cache: true, ...everyOption })],
  ['removes what is no longer needed', () => removeScript('dnf', ['curl'], { autoremove: true })],
  ['refreshes the lists', () => refreshLists('dnf', {}).script],
  ['upgrades everything', () => upgradeAllScripts.dnf],
  ['asks for upgrades', () => packages(['curl'], 'dnf', true).sh],
  ['uses a repository once', () => dnf('dnf', 'install', ['--repofrompath=x,http://y', 'curl'])],
])('%s', (_what, script) => {
  const said = calls(script());
  expect(said[0]).not.toBe('');
  expect(said.map((line) => [line, refused(line)])).toEqual(said.map((line) => [line, undefined]));
});

test('the rules refuse what dnf5 refuses', () => {
  expect(refused('-y --allowerasing install curl')).toBe('--allowerasing');
  expect(refused('-y install --disableexcludes=all curl')).toBe('--disableexcludes=all');
  expect(refused('-y autoremove curl')).toBe('autoremove');
  expect(refused('-y upgrade --skip-broken curl')).toBe('--skip-broken');
});
