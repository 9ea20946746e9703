import { posix } from 'node:path';
import { sh } from '../../core/shell.ts';
import { type Fact, ofMany } from '../../engine/fact.ts';
import { linesOf } from './answer-lines.ts';
import { normalSysctlValue, sysctlPath } from './sysctl.ts';

/** The sysctl.d directories. A file overrides files of the same name in later directories. */
const folders = ['/etc', '/run', '/usr/local/lib', '/usr/lib', '/lib'].map((above) => `${above}/sysctl.d`);

/** The file that Ansible writes. systemd itself does not read it. */
export const sysctlConf = '/etc/sysctl.conf';

/** The symlink through which systemd reads /etc/sysctl.conf on most distributions. Debian 13 and Arch lack it. */
export const sysctlConfLink = '/etc/sysctl.d/99-sysctl.conf';

/** The files that set kernel parameters at boot, in their order: later ones win. Links are listed with their targets too. */
export type SysctlFiles = readonly SysctlFile[];

interface SysctlFile {
  readonly path: string;
  readonly target: string;
}

/** Source: sysctl.d and /etc/sysctl.conf. @see https://www.freedesktop.org/software/systemd/man/latest/sysctl.d.html */
export const sysctlFiles: Fact<SysctlFiles> = {
  key: 'sysctl:files',
  sh: sh`for folder in ${folders}; do
  for file in "$folder"/*.conf; do
    if [ -L "$file" ]; then echo "file $file $(readlink -f "$file")"; elif [ -e "$file" ]; then echo "file $file $file"; fi
  done
done
# Init scripts read it themselves.
if [ ! -d /run/systemd/system ]; then echo "last ${sysctlConf}"; fi
# ufw sets parameters when it starts.
if [ -e /etc/ufw/sysctl.conf ] && grep -q '^ENABLED=yes' /etc/ufw/ufw.conf 2>/dev/null; then echo 'last /etc/ufw/sysctl.conf'; fi
true`,
  parse: ({ stdout }) => parseSysctlFiles(stdout),
};

export function parseSysctlFiles(stdout: string): SysctlFiles {
  const last = linesOf(stdout, 'last').map((path) => ({ path, target: path }));
  return linesOf(stdout, 'file').reduce<SysctlFiles>((files, line) => {
    const [path = '', target = path] = line.split(' ');
    return withFile(files, { path, target });
  }, last);
}

/** Inserts a sysctl.d file in load order, unless a file of the same name overrides it. */
export function withFile(files: SysctlFiles, file: SysctlFile): SysctlFiles {
  const name = posix.basename(file.path);
  const comesBefore = ({ path }: SysctlFile) => isInSysctlDirectory(path) && posix.basename(path) < name;
  if (files.some(({ path }) => isInSysctlDirectory(path) && posix.basename(path) === name)) return files;
  return files.toSpliced(files.findLastIndex(comesBefore) + 1, 0, file);
}

function isInSysctlDirectory(path: string): boolean {
  return folders.includes(posix.dirname(path));
}

/** A line in a file that sets a parameter. */
export interface SysctlSetting {
  readonly path: string;
  readonly value: string;
}

/** The lines of all sysctl files that set a parameter, in no order. */
export function sysctlSettings(name: string): Fact<readonly SysctlSetting[]> {
  const path = sysctlPath(name);
  return ofMany({
    key: `sysctl:settings ${path}`,
    ofMany: {
      // As a glob: dots and slashes are both separators.
      about: name.replace(/[^\w-]/g, '?'),
      before: sh`settings=$(LC_ALL=C grep -sH '^[^#;]*=' ${sysctlConf} /etc/ufw/sysctl.conf /etc/sysctl.d/*.conf /run/sysctl.d/*.conf /usr/local/lib/sysctl.d/*.conf /usr/lib/sysctl.d/*.conf /lib/sysctl.d/*.conf)
set -f; IFS='\n'`,
      each: sh`for line in $settings; do case $line in *$p*) printf '%s\\n' "$line" ;; esac; done`,
    },
    parse: ({ stdout }) =>
      stdout.split('\n').flatMap((line) => {
        const [, file = '', text = ''] = /^([^:]+):(.*)$/.exec(line) ?? [];
        const setting = settingIn(text);
        return setting !== undefined && sysctlPath(setting.name) === path
          ? [{ path: file, value: setting.value }]
          : [];
      }),
  });
}

/** The parameter that a line of a sysctl file sets: `-net.ipv4.ip_forward = 1`. */
export function settingIn(line: string): { readonly name: string; readonly value: string } | undefined {
  const [, name, value = ''] = /^\s*-?\s*([^#;=\s][^=]*?)\s*=\s*(.*?)\s*$/.exec(line) ?? [];
  return name === undefined ? undefined : { name, value: normalSysctlValue(value) };
}

/** Whether a file sets parameters at boot, or will do so once it exists. */
export function isReadAtBoot(files: SysctlFiles, file: string): boolean {
  return includingFile(files, file).some(({ path, target }) => path === file || target === file);
}

function includingFile(files: SysctlFiles, file: string): SysctlFiles {
  return isInSysctlDirectory(file) && file.endsWith('.conf')
    ? withFile(files, { path: file, target: file })
    : files;
}

/** The setting that overrides `file` at boot with a different value, if any. */
export function laterSetting(
  files: SysctlFiles,
  settings: readonly SysctlSetting[],
  file: string,
  value: string,
): SysctlSetting | undefined {
  const all = includingFile(files, file);
  const index = all.findLastIndex(({ path, target }) => path === file || target === file);
  const later = all.slice(index + 1).flatMap(({ path }) => settings.filter((one) => one.path === path));
  const last = later.at(-1);
  return last?.value === value ? undefined : last;
}
