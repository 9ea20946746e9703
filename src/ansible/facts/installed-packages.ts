import { lines, type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';
import { inEnglish } from './english.ts';
import { detectPackageManager } from './package.ts';
import { throwIfFailed } from './package-upgrades.ts';

export const packageDatabases = ['apt', 'rpm', 'pacman', 'apk'] as const;
export type PackageDatabase = (typeof packageDatabases)[number];

/** An entry of `ansible_facts.packages`. The other keys depend on the database. */
export interface InstalledPackage {
  readonly name: string;
  readonly version: string;
  readonly [key: string]: unknown;
}

export interface DatabaseListing {
  readonly database: PackageDatabase;
  readonly packages: readonly InstalledPackage[];
}

interface Reader {
  readonly program: string;
  readonly script: ShellScript;
  readonly parse: (output: string) => readonly InstalledPackage[];
}

// biome-ignore lint/suspicious/noTemplateCurlyInString: dpkg-query's own placeholders.
const DPKG_FORMAT = 'package ${db:Status-Status}\t${Package}\t${Version}\t${Architecture}\t${Section}\n';

/** Reduces `apt-cache policy NAME…` to `from NAME<TAB>LIST`: the first package list that has the installed version. */
const firstListProgram = `/^[^ ].*:$/ { name = substr($0, 1, length($0) - 1) }
found { sub(/^ *-?[0-9]+ /, ""); print "from " name "\\t" $0 } { found = $1 == "***" }`;

const readers: Readonly<Record<PackageDatabase, Reader>> = {
  apt: {
    program: 'dpkg-query',
    script: sh`echo "native $(dpkg --print-architecture)"
list dpkg-query -W -f ${DPKG_FORMAT}
apt-cache policy 2>/dev/null | sed 's/^/policy /'
printf '%s\\n' "$out" | awk -F '\\t' '{ print $2 ":" $4 }' | xargs apt-cache policy 2>/dev/null | awk ${firstListProgram}`,
    parse: parseApt,
  },
  rpm: {
    program: 'rpm',
    script: sh`list rpm -qa --qf 'package %{NAME}\\t%{VERSION}\\t%{RELEASE}\\t%{EPOCH}\\t%{ARCH}\\n'`,
    parse: (output) =>
      linesOf(output, 'package').map((line) => {
        const [name = '', version = '', release, epoch, arch] = line.split('\t');
        return {
          ...{ name, version, release },
          epoch: epoch === '(none)' ? null : Number(epoch),
          arch: arch === '(none)' ? null : arch,
        };
      }),
  },
  pacman: {
    program: 'pacman',
    script: sh`list pacman -Qi | grep -E '^(Name|Version|Architecture|Provides|failed) '`,
    parse: (output) =>
      output
        .split(/^(?=Name )/m)
        .filter((entry) => entry.startsWith('Name '))
        .map((entry) => {
          const field = (name: string): string => new RegExp(`^${name} +: (.*)`, 'm').exec(entry)?.[1] ?? '';
          const provides = field('Provides');
          return {
            ...{ name: field('Name'), version: field('Version'), arch: field('Architecture') },
            provides: provides === 'None' ? null : provides.split('  ').map((one) => one.split('=')[0]),
          };
        }),
  },
  apk: {
    program: 'apk',
    script: sh`list apk info -v`,
    // musl-utils-1.2.5-r0
    parse: (output) =>
      [...output.matchAll(/^(\S+)-([^-\s]+)-([^-\s]+)$/gm)].map(([, name = '', version = '', release]) => ({
        name,
        version,
        release,
      })),
  },
};

/**
 * All installed packages, from those of the databases that the host has. Source: dpkg-query, apt-cache, rpm, pacman, apk.
 * @param databases in order; `own` is the database of the host's package manager
 */
export function installedPackages(
  databases: readonly (PackageDatabase | 'own')[],
  onlyFirst: boolean,
): Fact<readonly DatabaseListing[]> {
  const listings = packageDatabases.map(
    (database) => sh`if [ "$d" = ${database} ] && command -v ${readers[database].program} >/dev/null; then
echo "=== $d"; listed="$listed $d"
${readers[database].script}
fi`,
  );
  return {
    // Not in the family `package`: after a planned installation, check mode still needs the variable, with the present packages.
    key: `installed-packages:${onlyFirst ? 'first' : 'all'} ${databases.join(' ')}`,
    sh: sh`${inEnglish}
${detectPackageManager}
case $m in apt-get) own=apt ;; dnf|yum|zypper) own=rpm ;; *) own=$m ;; esac
list() { if out=$("$@" 2>&1); then printf '%s\\n' "$out"; else printf '%s\\n' "$out" | tail -n 5 | sed 's/^/failed /'; fi; }
listed=
set -- ${databases}
for d; do
  [ "$d" != own ] || d=$own
  case "$listed " in *" $d "*) continue ;; esac
  [ -z "$listed" ] || ${onlyFirst ? 'false' : 'true'} || break
${lines(...listings)}
done
true`,
    parse: ({ stdout }) =>
      stdout
        .split(/^=== /m)
        .slice(1)
        .map((section) => {
          const database = section.slice(0, section.indexOf('\n')) as PackageDatabase;
          throwIfFailed(section, readers[database].program);
          return { database, packages: readers[database].parse(section) };
        }),
  };
}

function parseApt(output: string): readonly InstalledPackage[] {
  const [native] = linesOf(output, 'native');
  //  500 http://deb.debian.org/debian bookworm/main amd64 Packages
  //      release v=12.5,o=Debian,a=stable,n=bookworm,l=Debian,c=main,b=amd64
  const policy = linesOf(output, 'policy').join('\n');
  const originOfList = new Map(
    [...policy.matchAll(/^ *-?\d+ (.*)\n +release (?:.*,)?o=([^,\n]*)/gm)].map(([, list, origin]) => [
      list,
      origin,
    ]),
  );
  const listOf = new Map(linesOf(output, 'from').map((line) => line.split('\t') as [string, string]));
  return linesOf(output, 'package').flatMap((line) => {
    const [status, shortName = '', version = '', arch, category] = line.split('\t');
    if (status === 'not-installed' || status === 'config-files') return [];
    const name = arch === native || arch === 'all' ? shortName : `${shortName}:${arch}`;
    return [{ name, version, arch, category, origin: originOfList.get(listOf.get(name)) ?? '' }];
  });
}
