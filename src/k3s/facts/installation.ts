import { Secret } from '../../core/secrets/secret.ts';
import { raw, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { formerAgentUnit, type Role, uninstallPath, unitName } from '../rules/paths.ts';
import { execStartCommand, openRcCommand } from '../systemd/command-line.ts';
import { parseEnvFile, shellAssignments } from '../systemd/env-file.ts';
import { hasStandardEnvironment, type UnitFile } from '../systemd/merged-unit.ts';
import { editedAssignments, editedDirectives } from '../systemd/unit-edits.ts';
import { printUnitFiles, unitFilesIn } from '../systemd/unit-files.ts';
import { directivesIn, hasMalformedHeader } from '../systemd/unit-syntax.ts';

/** The files that the install script writes on a node, in their current state. */
export interface Installation {
  readonly manager: 'systemd' | 'openrc' | 'none';
  /** The path of the environment file for this service manager. */
  readonly envPath: string;
  /** The arguments of k3s in the unit or init script; `undefined` if there is no such file. */
  readonly args: readonly string[] | undefined;
  /** The path of that file, and the program that it starts. */
  readonly unitPath?: string;
  readonly program?: string | undefined;
  /** The assignments that are lost if the install script writes the file again. With the command, if fleet may not know all its flags. */
  readonly edits?: readonly string[];
  /** The other files from which systemd merges the service, and the unit itself if it has a custom environment. */
  readonly unitFiles?: readonly UnitFile[];
  /** The variables in the environment file. Without a file, the proxy settings that the install script would write into it. */
  readonly env: ReadonlyMap<string, Secret>;
  /** Four octal digits; `undefined` if there is no environment file. */
  readonly envMode: string | undefined;
  readonly uninstaller: boolean;
  /** Whether an agent has the unit of old versions of k3s-ansible, perhaps beside the usual one. */
  readonly hasFormerUnit?: boolean;
  /** Whether the unit of the other role exists, because the host changes its role or has a stray unit. */
  readonly otherRole: boolean;
  /** The paths of those units or init scripts. */
  readonly otherUnits?: readonly string[];
}

const mark = '--- fleet: next file ---';

/** Unit, environment file and scripts of k3s in one role. */
export function installation(role: Role, systemdFolder: string): Fact<Installation> {
  const unit = unitName(role);
  const other = unitName(role === 'server' ? 'agent' : 'server');
  return {
    key: `k3s:installation:${role}`,
    sh: sh`if [ -d /run/systemd/system ]; then manager=systemd unit=${`${systemdFolder}/${unit}.service`} env=${`${systemdFolder}/${unit}.service.env`} other=${`${systemdFolder}/${other}.service`}
elif command -v rc-service > /dev/null 2>&1; then manager=openrc unit=${`/etc/init.d/${unit}`} env=${`/etc/rancher/k3s/${unit}.env`} other=${`/etc/init.d/${other}`}
else manager=none unit= env= other=; fi
former=no; [ "$manager" != systemd ] || [ ! -e ${formerAgentUnit} ] || former=yes
echo "$manager"; echo "$env"
if [ -e ${uninstallPath(role)} ]; then echo yes; else echo no; fi
if [ -e "$other" ]; then echo yes; else echo no; fi
if [ -e "$env" ]; then stat -L -c %a "$env"; else echo none; fi
echo "$former"; echo "$unit"
echo ${raw(`'${mark}'`)}
if [ ${role} = agent ] && [ "$former" = yes ] && [ ! -e "$unit" ]; then unit=${formerAgentUnit}; fi
text=; [ ! -e "$unit" ] || { echo present; text=$(cat "$unit"); printf '%s\\n\\n' "$text"; }
echo; echo ${raw(`'${mark}'`)}
if [ -e "$env" ]; then cat "$env"; else sh -c export | grep -Ei '^export (no|http|https)_proxy='; true; fi
echo; echo ${mark}
[ "$manager" = systemd ] || exit 0
${printUnitFiles(unit)}`,
    parse: ({ stdout }) => {
      const [head = '', unitText = '', envText = '', others = ''] = stdout.split(`${mark}\n`);
      const [manager, envPath = '', uninstaller, otherRole, envMode, former, unitPath = ''] =
        head.split('\n');
      if (manager !== 'systemd' && manager !== 'openrc' && manager !== 'none') {
        throw new Error(`unknown init system ${JSON.stringify(manager)}`);
      }
      const text = unitText.startsWith('present\n') ? unitText.slice('present\n'.length) : undefined;
      // The script adds a newline. Without a file, the text is the output of `export`.
      const env =
        manager === 'systemd' && envMode !== 'none'
          ? parseEnvFile(envText.replace(/\n$/, ''))
          : shellAssignments(envText);
      const unitFiles = unitFilesIn(others);
      const otherPath = manager === 'systemd' ? `${systemdFolder}/${other}.service` : `/etc/init.d/${other}`;
      const otherUnits = [
        ...(otherRole === 'yes' ? [otherPath] : []),
        ...(role === 'server' && former === 'yes' ? [formerAgentUnit] : []),
      ];
      return {
        manager,
        envPath,
        unitPath,
        ...(text === undefined
          ? { args: undefined, edits: [], unitFiles }
          : manager === 'openrc'
            ? readInitScript(text)
            : readUnit(text, unitPath, envPath, unitFiles)),
        env: new Map([...env].map(([name, value]) => [name, new Secret(value)])),
        envMode: envMode === 'none' ? undefined : envMode?.padStart(4, '0'),
        uninstaller: uninstaller === 'yes',
        hasFormerUnit: role === 'agent' && former === 'yes',
        otherRole: otherUnits.length > 0,
        otherUnits,
      };
    },
  };
}

type Service = Pick<Installation, 'program' | 'args' | 'edits' | 'unitFiles'>;

function readUnit(text: string, path: string, envPath: string, others: readonly UnitFile[]): Service {
  const directives = directivesIn(text);
  const { words, isPlain } = execStartCommand(directives);
  return {
    program: words[0],
    args: words.slice(1),
    edits: [...(isPlain && !hasMalformedHeader(text) ? [] : ['ExecStart']), ...editedDirectives(directives)],
    unitFiles: hasStandardEnvironment(directives, envPath, others)
      ? others
      : [...others, { kind: 'unit', path, text: new Secret(text) }],
  };
}

function readInitScript(text: string): Service {
  const { words, isPlain } = openRcCommand(text);
  return {
    program: words[0],
    args: words.slice(1),
    edits: [...(isPlain ? [] : ['command_args']), ...editedAssignments(text)],
    unitFiles: [],
  };
}
