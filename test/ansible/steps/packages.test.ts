import { tmpdir } from 'node:os';
import { describe, expect, test } from 'vitest';
import { type PackageManager, packageEffects } from '../../../src/ansible/facts/package.ts';
import { harnessOf } from '../../../src/ansible/kit/step-harness.ts';
import { packageStep } from '../../../src/ansible/steps/package.ts';
import { packageFactsStep } from '../../../src/ansible/steps/package-facts.ts';
import { raw } from '../../../src/core/shell.ts';
import { touches } from '../../../src/engine/fact.ts';
import { runIn } from './here.ts';
import { scriptsOf } from './planned.ts';

describe('package', () => {
  const planOn = (manager: PackageManager, args: object) =>
    harnessOf(packageStep).plan(args, {
      packages: { manager, installed: new Map([['old', '1']]), upgrades: new Map(), listsAgeS: 60 },
      ...('upgrade' in args ? { pending: ['old 2'], upgrades: { manager, packages: ['old'] } } : {}),
    });

  test.each([
    ['apt', { name: 'old', state: 'absent', purge: true }, 'purge old'],
    ['apt', { upgrade: 'dist' }, 'dist-upgrade'],
    ['apt', { update_cache: true }, ' update'],
    ['dnf', { name: 'new', enablerepo: 'epel,crb' }, '--enablerepo=epel --enablerepo=crb new'],
    ['dnf', { name: 'new', cache_valid_time: 10 }, 'makecache'],
    ['yum', { name: 'new', disable_gpg_check: 'yes' }, '--nogpgcheck new'],
    ['zypper', { name: 'new', force_resolution: true }, '--force-resolution new'],
    ['pacman', { upgrade: true }, 'pacman -Su'],
    ['pacman', { name: 'old', state: 'absent', force: true }, 'pacman -Rdd --noconfirm old'],
    ['pacman', { update_cache: true, force: true }, 'pacman -Syy'],
    ['apk', { name: 'new', no_cache: true }, '--no-cache new'],
  ] as const)('passes on to %s: %j', (manager, args, command) => {
    expect(scriptsOf(planOn(manager, args))).toContain(command);
  });

  test('pacman does not remove a package that only provides the name', () => {
    const step = harnessOf(packageStep);
    const args = { name: 'iptables', state: 'absent' };
    const stdout = 'pacman\n-\ninstalled\tiptables\t1.8\nprovided iptables\n=\n';
    const packages = step.questions(args).packages?.parse({ stdout });
    expect(step.plan(args, { packages }).verdict).toBe('unchanged');
  });

  test('a failed download of a package file ends the transaction', () => {
    const plan = planOn('apt', { deb: 'file:///no/such.deb' });
    const { code, stderr } = runIn(
      'dash',
      raw(scriptsOf(plan).replaceAll('/var/cache/apt/archives', tmpdir())),
    );
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringMatching(/^curl: .*\n$/) });
  });

  test('refuses the argument of another package manager', () => {
    expect(planOn('apt', { name: 'new', enablerepo: 'epel' })).toMatchObject({
      verdict: 'refuse',
      because: 'enablerepo is an argument for dnf and yum, but the host uses apt',
    });
  });
});

describe('package_facts', () => {
  const step = harnessOf(packageFactsStep);
  const planFor = (stdout: string, args: object = {}) =>
    step.plan(args, { listings: step.questions(args).listings?.parse({ stdout }) });

  test.each([
    [
      `=== apt
native amd64
package installed\tlibc6\t2.36-9\tamd64\tlibs
package half-configured\tlibc6\t2.36-8\ti386\tlibs
package config-files\tgone\t1\tall\tmisc
policy  100 /var/lib/dpkg/status
policy      release a=now
policy  500 http://mirror.invalid/debian bookworm/main amd64 Packages
policy      release v=12.5,o=Debian Backports,a=stable
from libc6\thttp://mirror.invalid/debian bookworm/main amd64 Packages
from libc6:i386\t/var/lib/dpkg/status
`,
      {
        libc6: [
          {
            ...{ name: 'libc6', version: '2.36-9', arch: 'amd64' },
            ...{ category: 'libs', origin: 'Debian Backports', source: 'apt' },
          },
        ],
        'libc6:i386': [
          {
            name: 'libc6:i386',
            version: '2.36-8',
            arch: 'i386',
            category: 'libs',
            origin: '',
            source: 'apt',
          },
        ],
      },
    ],
    [
      '=== rpm\npackage kernel\t5.14\t1.el9\t(none)\tx86_64\npackage kernel\t5.15\t2.el9\t1\t(none)\n',
      {
        kernel: [
          { name: 'kernel', version: '5.14', release: '1.el9', epoch: null, arch: 'x86_64', source: 'rpm' },
          { name: 'kernel', version: '5.15', release: '2.el9', epoch: 1, arch: null, source: 'rpm' },
        ],
      },
    ],
    [
      '=== pacman\nName            : acl\nVersion         : 2.3-1\nArchitecture    : any\nProvides        : xfsacl  libacl.so=1-64\n',
      {
        acl: [
          { name: 'acl', version: '2.3-1', arch: 'any', provides: ['xfsacl', 'libacl.so'], source: 'pacman' },
        ],
      },
    ],
    [
      '=== apk\nWARNING: opening from cache: No such file\nmusl-utils-1.2.5-r0\n',
      { 'musl-utils': [{ name: 'musl-utils', version: '1.2.5', release: 'r0', source: 'apk' }] },
    ],
  ])('reads %j', (stdout, packages) => {
    expect(planFor(stdout)).toHaveProperty('result', { ansible_facts: { packages } });
  });

  test.each([
    [{}, 'installed-packages:first own apt rpm pacman apk'],
    [{ manager: 'DNF,portage', strategy: 'all' }, 'installed-packages:all rpm'],
  ])('%j selects its databases', (args, key) => {
    expect(step.questions(args).listings?.key).toBe(key);
  });

  test.each([
    ['brew', 'brew is not a supported package manager'],
    ['apk', 'the host has none of these package managers: apk'],
  ])('refuses manager: %s', (manager, because) => {
    expect(planFor('', { manager })).toMatchObject({ verdict: 'refuse', because });
  });

  test('check mode has the facts after a planned installation too', () => {
    expect(touches(packageEffects, step.questions({}).listings?.key ?? '')).toBe(false);
  });

  test('a broken database is an error, not an empty list', () => {
    expect(() => planFor('=== rpm\nfailed error: rpmdb open failed\n')).toThrow(/rpm failed to query/);
  });
});
