import { groupBy } from '../../core/grouping.ts';
import { count } from '../../core/wording.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { installedPackages, type PackageDatabase, packageDatabases } from '../facts/installed-packages.ts';
import { argumentsOf, choice, list } from './arguments.ts';

/** The values of `manager`. Those without a database belong to Gentoo and the BSDs; Ansible skips them on other hosts. */
const databasesOf = new Map<string, readonly PackageDatabase[]>([
  ...packageDatabases.map((database) => [database, [database]] as const),
  ...['dnf', 'dnf5', 'yum', 'zypper'].map((name) => [name, ['rpm']] as const),
  ...['auto', 'portage', 'pkg', 'pkg5', 'pkgng', 'pkg_info', 'openbsd_pkg'].map(
    (name) => [name, []] as const,
  ),
]);

const args = argumentsOf([], {
  manager: list(
    'The package managers to query, in order: `auto` (the default), `apt`, `rpm` (also as `dnf`, `yum` or `zypper`), `pacman`, `apk`.',
  ),
  strategy: choice(
    ['first', 'all'],
    'Whether to query only the first package manager that the host has (the default), or all.',
  ),
});

export const packageFactsStep = defineStep({
  name: 'package_facts',
  summary: 'Reads the installed packages into `ansible_facts.packages`.',
  args,
  examples: [
    `- package_facts:
- debug:
    msg: "iptables {{ ansible_facts.packages.iptables[0].version }}"
  when: "'iptables' in ansible_facts.packages"`,
  ],
  readsOnly: true,
  setsFacts: true,
  look({ manager = ['auto'], strategy }) {
    const names = manager.map((name) => name.toLowerCase());
    const databases = [
      ...names.flatMap((name) => databasesOf.get(name) ?? []),
      ...(names.includes('auto') ? (['own', ...packageDatabases] as const) : []),
    ];
    return { listings: ask(installedPackages(databases, strategy !== 'all')) };
  },
  plan({ listings }, { manager = ['auto'] }) {
    const unknown = manager.find((name) => !databasesOf.has(name.toLowerCase()));
    const fix = `Set manager to auto, or to one of ${packageDatabases.join(', ')}.`;
    if (unknown !== undefined) return refuse(`${unknown} is not a supported package manager`, fix);
    if (listings.length === 0)
      return refuse(`the host has none of these package managers: ${manager.join(', ')}`, fix);
    const byName = listings.flatMap(({ database, packages }) =>
      groupBy(packages, ({ name }) => name).map((versions) => [
        versions[0].name,
        versions.map((one) => ({ ...one, source: database })),
      ]),
    );
    return unchanged(`${count(byName.length, 'package')} installed`, {
      ansible_facts: { packages: Object.fromEntries(byName) },
    });
  },
});
