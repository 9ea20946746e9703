import { dirname } from 'node:path/posix';
import { isDeepStrictEqual } from 'node:util';
import { touchesOfUnit } from '../../ansible/facts/service.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { raw, type ShellScript, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject, type KnownDanger } from '../../engine/danger.ts';
import { askStable } from '../../engine/fact.ts';
import { impactCheck } from '../../engine/impact.ts';
import {
  type Change,
  change,
  type HostView,
  type Plan,
  refuse,
  type Unchanged,
  unchanged,
} from '../../engine/step.ts';
import { type AirgapFile, installScriptIn } from '../facts/airgap-folder.ts';
import { type ConfigPart, configParts } from '../facts/config-parts.ts';
import { type InUse, withPlannedInputs } from '../facts/in-use.ts';
import { installScript } from '../facts/install-script.ts';
import type { Installation } from '../facts/installation.ts';
import { isBlank, type ServerData } from '../facts/server-data.ts';
import { replacesData } from '../inventory/operation-inputs.ts';
import { askReports, type NetworkReports } from '../network/addresses.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askAirgapFolder, askInstallation, askServersData, askService } from '../node-view/queries.ts';
import {
  binaryPath,
  configPath,
  formerAgentUnit,
  officialInstallUrl,
  type Role,
  unitName,
} from '../rules/paths.ts';
import { type ReadFlags, readFlags } from '../rules/read-flags.ts';
import type { StartupInput } from '../rules/startup-inputs.ts';
import { argsWithoutSecrets, forInstallScript } from '../systemd/command-line.ts';
import { isKeptByInstallScript } from '../systemd/env-file.ts';
import { askNewTokenFacts, type NewTokenFacts } from './agent-token.ts';
import {
  completeEnv,
  desiredEnv,
  differingVariables,
  envOfManagedUnit,
  hasUnmanagedUnit,
  joinedBy,
  writeEnvFile,
} from './install-environment.ts';
import { overrideNotice, overridesOf } from './overrides.ts';
import { rootFile } from './root-files.ts';
import { environmentDiff, flagsDiff, newServiceDiff } from './service-diff.ts';
import { lostSettingsCheck } from './takeover/lost-settings.ts';

interface Observed extends NewTokenFacts {
  readonly there: Installation;
  readonly inUse: InUse;
  readonly servers: ReadonlyMap<string, ServerData | undefined>;
  readonly reports: NetworkReports;
  readonly airgap: readonly AirgapFile[];
  readonly parts: readonly ConfigPart[];
}

/** On a tmpfs, in the directory created for the run's lock. */
const scriptPath = '/run/fleet/k3s-install.sh';

/**
 * The official install script restarts the service whenever it runs, even if it changes nothing. So fleet runs it only if a file
 * that the script writes is out of date, and without starting k3s.
 * @see https://docs.k3s.io/reference/env-variables
 */
export const k3sInstallStep = nodeStep<Observed>({
  name: 'k3s_install',
  nodeEffect: 'live',
  k3s: { report: { partOf: 'installation' } },
  onlyFiles: true,
  summary:
    'The official install script has created the unit (or init script), its environment file, the symlinks and the uninstall script of k3s, with the arguments and variables of the inventory.',
  does: 'set up the k3s service',
  alters: ['there', 'inUse'],
  mayImpact: (_args, host) => [
    impactCheck({ there: askInstallation(k3sNode(host)) }, ({ there }) =>
      there.args === undefined
        ? { shortDiff: newServiceDiff(host) }
        : { next: [lostSettingsCheck(host, 'service')] },
    ),
  ],
  look: (node, host) => ({
    there: askInstallation(node),
    inUse: askService(node),
    servers: askServersData(node),
    reports: askReports(node, host.fleet, node.role === 'agent' ? node.servers : []),
    airgap: askAirgapFolder(node),
    parts: askStable(configParts),
    ...askNewTokenFacts,
  }),
  plan(observed, node, host): Plan<Observed> {
    const { there } = observed;
    if (there.manager === 'none') {
      return refuse(
        'the host runs neither systemd nor OpenRC',
        'k3s needs a service manager: boot the host with one of them.',
      );
    }
    if (there.otherRole) {
      const other = node.role === 'server' ? 'agent' : 'server';
      return refuse(
        `the host is a k3s ${other}, but the inventory lists it with the ${node.role}s`,
        'Run fleet up, which changes the role of a host. In a custom playbook, put the step k3s_other_role before this one.',
      );
    }
    const env = desiredEnv(node, host, observed);
    if ('verdict' in env) return env;
    const script = scriptSource(node, observed);
    if (script === undefined) {
      return refuse(
        `airgap_dir ${node.settings.airgapDir} contains no k3s-install.sh`,
        `Save the install script (${officialInstallUrl}) there as k3s-install.sh, or set k3s_install_script to its path.`,
      );
    }
    const own = observed.servers.get(host.name);
    const hasData = node.role === 'agent' || (own !== undefined && !isBlank(own));
    const complete = completeEnv(host, env.variables, there, hasData);
    const otherConfig = env.variables.has('K3S_CONFIG_FILE') ? undefined : complete.get('K3S_CONFIG_FILE');
    if (otherConfig !== undefined && otherConfig !== configPath) {
      return refuse(
        `K3S_CONFIG_FILE in ${there.envPath} makes k3s read ${otherConfig} instead of ${configPath}, where fleet writes`,
        `Move its settings to ${node.role}_config_yaml, and remove the variable from ${there.envPath}.`,
      );
    }
    const plan = planInstallation(node, host, { ...observed, hasData }, env.variables, complete, script);
    const overrides = overridesOf(node, there, observed.parts);
    return overrides.length === 0 ? plan : { ...plan, warning: overrideNotice(overrides) };
  },
});

/**
 * Whether the unit has the desired arguments. k3s-ansible also passes the join flags and the data directory there. On a node with
 * data these have no effect, or match fleet's config file, so they are ignored: rewriting the unit would cost a restart.
 * @param joins the desired join URL of an agent
 */
function hasArguments(
  there: Installation,
  desired: readonly string[],
  { role, settings }: K3sNodeView,
  hasData: boolean,
  joins: string | undefined,
): boolean {
  const { args } = there;
  if (args === undefined || isDeepStrictEqual(args, desired)) return args !== undefined;
  if (!hasData || (role === 'agent' && joinedBy(there) !== joins)) return false;
  const [has, wants] = [args, desired].map((words) => readFlags(words.slice(1)));
  const decides = ({ name, value }: { readonly name: string; readonly value: string }): boolean =>
    wants?.flags.some((one) => one.name === name) === true ||
    (name !== 'cluster-init' &&
      name !== 'server' &&
      (name !== 'data-dir' || value !== settings.k3sServerLocation));
  const shown = (flags: ReadFlags['flags'] = []) => flags.map(({ name, value }) => `${name}=${value}`);
  return (
    wants !== undefined &&
    isDeepStrictEqual(shown(has?.flags.filter(decides)), shown(wants.flags)) &&
    isDeepStrictEqual(has?.ignored ?? [], wants.ignored)
  );
}

/**
 * The file that the inventory names, else the one in the airgap folder, else the official URL. With airgap_dir nothing is
 * downloaded.
 */
function scriptSource({ settings }: K3sNodeView, observed: Observed): string | undefined {
  const inFolder = installScriptIn(observed.airgap, settings.k3sVersion);
  const sources = [settings.k3sInstallScript, inFolder?.path, settings.k3sInstallUrl];
  return sources.find(
    (from) => from !== undefined && (settings.airgapDir === undefined || !/^https?:/.test(from)),
  );
}

function planInstallation(
  node: K3sNodeView,
  host: HostView,
  observed: Observed & { readonly hasData: boolean },
  env: ReadonlyMap<string, string>,
  complete: ReadonlyMap<string, string>,
  script: string,
): Change<Observed> | Unchanged {
  const { there } = observed;
  const args = argumentsOf(node);
  const [joined, joins] = [joinedBy(there), env.get('K3S_URL')];
  const isSame = hasArguments(there, args, node, observed.hasData, joins);
  const reasons = rewriteReasons(there, node.role, isSame);
  // An agent may have the same address in its arguments.
  const wrongEnv = differingVariables(complete, there.env).filter(
    (name) => name !== 'K3S_URL' || joined !== joins,
  );
  const envReasons = [
    ...(there.args !== undefined && wrongEnv.length > 0
      ? [`${wrongEnv.join(', ')} in its environment file differs`]
      : []),
    ...(there.envMode !== undefined && there.envMode !== '0600'
      ? [`its environment file has mode ${there.envMode}`]
      : []),
  ];
  if (reasons.length + envReasons.length === 0)
    return unchanged(`${unitName(node.role)} is installed with these arguments and variables`);
  const inputs: readonly StartupInput[] = [
    ...(isSame ? [] : (['arguments'] as const)),
    ...(wrongEnv.length === 0 ? [] : (['environment'] as const)),
  ];
  // Its binary may not be able to read its data yet.
  const staysDisabled = replacesData(host) && !observed.inUse.enabled;
  const isRewritten = reasons.length > 0;
  const isStandard = there.edits?.length === 0 && !there.unitFiles?.some(({ kind }) => kind === 'unit');
  const variables =
    isRewritten || isStandard ? envOfManagedUnit(there, args, env, complete, observed.hasData) : complete;
  const writeEnv = writeEnvFile(there, variables);
  // The script replaces the environment file, and the run may be interrupted before fleet has written it again.
  const forScript = new Map([...env, ...[...variables].filter(([name]) => isKeptByInstallScript(name))]);
  if (staysDisabled) forScript.set('INSTALL_K3S_SKIP_ENABLE', 'true');
  return change(
    [...reasons, ...envReasons].join('; '),
    isRewritten
      ? [
          ...installActions(node, there, forScript, args, script),
          writeEnv,
          ...(there.hasFormerUnit === true ? [removeFormerUnit] : []),
        ]
      : [writeEnv],
    {
      does:
        there.args === undefined
          ? ['install the k3s service']
          : reasons.length + wrongEnv.length === 0
            ? ['set the mode of the k3s environment file']
            : ['update the k3s service'],
      diff: [
        ...(!isSame
          ? [
              {
                subject: `arguments of ${unitName(node.role)}`,
                before: there.args === undefined ? undefined : shownArgs(there.args),
                after: shownArgs(args),
              },
            ]
          : []),
        ...(joined !== undefined && joins !== undefined && joined !== joins
          ? [
              {
                subject: `address at which ${unitName(node.role)} finds the cluster`,
                before: joined,
                after: joins,
              },
            ]
          : []),
      ],
      shortDiff:
        there.args === undefined
          ? newServiceDiff(host)
          : [
              ...(isSame ? [] : [flagsDiff(host, there.args.slice(1))]),
              ...environmentDiff(host, there.env, complete, wrongEnv),
            ],
      dangers: isRewritten && hasUnmanagedUnit(there) ? lostEdits(there, node.role) : [],
      impact: there.args === undefined ? undefined : [lostSettingsCheck(host, 'service')],
      touches: [...touchesOfUnit(unitName(node.role)), 'file:/usr/local/bin/*', `file:${there.envPath}`],
      after: {
        there: {
          ...there,
          args,
          program: binaryPath,
          unitFiles: there.unitFiles?.filter(({ path }) => !isRewritten || path !== there.unitPath),
          env: new Map([...variables].map(([name, value]) => [name, new Secret(value)])),
          envMode: '0600',
          uninstaller: true,
          hasFormerUnit: false,
        },
        inUse:
          observed.inUse.state === 'absent'
            ? { ...observed.inUse, state: 'inactive', enabled: true }
            : withPlannedInputs(observed.inUse, {
                [there.envPath]: inputs.length > 0 ? inputs : ['service definition'],
              }),
      },
    },
  );
}

/** The install script joins consecutive blanks into one. */
function argumentsOf({ role, extraArgs }: K3sNodeView): readonly string[] {
  return [role, ...extraArgs.map((arg) => arg.replace(/\s+/g, ' '))];
}

/** Why the install script must write the unit. */
function rewriteReasons(there: Installation, role: Role, hasSameArguments: boolean): readonly string[] {
  return [
    ...(there.args === undefined ? [`${unitName(role)} is not installed`] : []),
    ...((there.program ?? binaryPath) === binaryPath ? [] : [`it starts ${there.program}`]),
    ...(there.hasFormerUnit === true ? [`its unit is ${formerAgentUnit}`] : []),
    ...(there.args !== undefined && !hasSameArguments ? ['its arguments differ'] : []),
    ...(there.args !== undefined && !there.uninstaller ? ['the uninstall script is missing'] : []),
  ];
}

/** The custom assignments that the unit of a node with data loses. */
export function editsAtRisk(node: K3sNodeView, there: Installation): readonly KnownDanger[] {
  const isSame = hasArguments(there, argumentsOf(node), node, true, joinedBy(there));
  return rewriteReasons(there, node.role, isSame).length > 0 ? lostEdits(there, node.role) : [];
}

function lostEdits({ edits = [], manager, unitPath }: Installation, role: Role): readonly KnownDanger[] {
  const place = manager === 'systemd' ? `a drop-in in ${unitPath}.d` : `/etc/conf.d/${unitName(role)}`;
  return edits.map((name) => ({
    kind: 'removes',
    subject: dangerSubject('k3s-unit-directive', name),
    what:
      name === 'ExecStart' || name === 'command_args'
        ? `replace the custom ${name}= of the k3s service, which fleet cannot fully read (to keep its flags, copy them to extra_${role}_args)`
        : `remove the custom ${name}= from the k3s service (to keep it, move it to ${place})`,
  }));
}

/**
 * Stops k3s under its legacy unit, so that the standard unit can start it. Pods keep running. The unit file is removed last, so
 * that an interrupted run is resumed.
 */
const removeFormerUnit: Action = {
  kind: 'run',
  what: `stop k3s, and remove ${formerAgentUnit}`,
  subject: dangerSubject('former-agent-unit', formerAgentUnit),
  survives: true,
  deadlineMs: 180_000,
  script: sh`unit=${formerAgentUnit}; usual=${`${dirname(formerAgentUnit)}/${unitName('agent')}.service`}
systemctl disable --quiet --now k3s-node.service
[ ! -d "$unit.d" ] || [ -e "$usual.d" ] || mv "$unit.d" "$usual.d"
rm -f "$unit" && systemctl daemon-reload`,
};

function installActions(
  { settings }: K3sNodeView,
  { manager }: Installation,
  env: ReadonlyMap<string, string>,
  args: readonly string[],
  from: string,
): readonly [Action, ...Action[]] {
  const variables: Record<string, string> = {
    ...(settings.airgapDir === undefined ? {} : { INSTALL_K3S_SKIP_SELINUX_RPM: 'true' }),
    ...settings.extraInstallEnvs,
    ...Object.fromEntries(env),
    // These come last, so that variables of the user cannot change which files the script creates or let it start k3s.
    INSTALL_K3S_SKIP_DOWNLOAD: 'true',
    INSTALL_K3S_SKIP_START: 'true',
    INSTALL_K3S_BIN_DIR: '/usr/local/bin',
    INSTALL_K3S_SYSTEMD_DIR: settings.systemdDir,
    INSTALL_K3S_NAME: '',
    INSTALL_K3S_EXEC: '',
    // The official script runs `daemon-reload` three times, which takes seconds on a busy host. Here `systemctl` only
    // writes its links. See https://systemd.io/ENVIRONMENT/. Not for custom scripts, which may start other services.
    ...(hasOfficialScript(settings) ? { SYSTEMD_OFFLINE: '1' } : {}),
  };
  const written = args.map((arg) => forInstallScript(arg, manager));
  // The official script hashes the whole binary, which takes a second on a small machine, to decide whether it restarts
  // k3s. fleet decides that itself, and has verified the binary.
  const runScript = hasOfficialScript(settings)
    ? sh`sh -c ${`sha256sum() { :; }; . ${scriptPath}`} ${scriptPath}`
    : sh`sh ${scriptPath}`;
  return [
    rootFile(scriptPath, { fact: installScript({ from, sha256: settings.k3sInstallSha256 }) }, '0700'),
    {
      kind: 'run',
      what: `run the k3s install script: ${shownArgs(args)}`,
      danger: 'none',
      survives: true,
      deadlineMs: 900_000,
      script: sh`${exportAll(variables)}
${runScript} ${written}; code=$?; rm -f ${scriptPath}
unset SYSTEMD_OFFLINE
[ ! -d /run/systemd/system ] || systemctl daemon-reload
exit "$code"`,
    },
  ];
}

function hasOfficialScript({ k3sInstallScript, k3sInstallUrl }: K3sNodeView['settings']): boolean {
  return k3sInstallScript === undefined && k3sInstallUrl === officialInstallUrl;
}

function exportAll(variables: Readonly<Record<string, string>>): ShellScript {
  return raw(
    Object.entries(variables)
      .filter(([name]) => /^[A-Za-z_][A-Za-z0-9_]*$/.test(name))
      .map(([name, value]) => sh`export ${raw(name)}=${value}`.text)
      .join('\n'),
  );
}

function shownArgs(args: readonly string[]): string {
  return argsWithoutSecrets(args).join(' ');
}
