import { posix } from 'node:path';
import { sha256Of, touchesOfPath } from '../../ansible/facts/file.ts';
import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import type { Secret } from '../../core/secrets/secret.ts';
import { sh } from '../../core/shell.ts';
import { changedMeanwhile, type Run, type Write } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askStable } from '../../engine/fact.ts';
import { impactCheck } from '../../engine/impact.ts';
import { change, type Plan, type ShortDiff, unchanged } from '../../engine/step.ts';
import { keepingAccess } from '../facts/file-access.ts';
import type { InUse } from '../facts/in-use.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode, loginName } from '../node-view/node.ts';
import { askService } from '../node-view/queries.ts';
import { kubeconfigExposed } from './error-codes.ts';
import { serverKubeconfig } from './facts/kubeconfig.ts';
import { type UserKubectl, userKubectl } from './facts/user-kubectl.ts';

interface Observed {
  readonly user: UserKubectl | undefined;
  readonly kubeconfig: Secret | undefined;
  /**
   * k3s writes the kubeconfig when it starts. If a plan cannot predict the start, it cannot predict the file either.
   */
  readonly service: InUse;
}

const args = argumentsOf([], {
  state: choice(['present', 'absent'], 'Whether the user can use kubectl. Default present.'),
});

const exportLine = 'export KUBECONFIG=~/.kube/config';

/**
 * Like user_kubectl of k3s-ansible, but without its completion line in .bashrc, which starts kubectl for each ssh
 * command.
 */
export const k3sUserKubectlStep = k3sStep<typeof args, Observed>({
  name: 'k3s_user_kubectl',
  nodeEffect: 'live',
  k3s: { isDocumented: true },
  summary:
    'The login user of a server can use kubectl there, with a copy of the kubeconfig in ~/.kube/config.',
  does: ({ state }) =>
    state === 'absent' ? "remove the login user's kubeconfig" : 'set up kubectl for the login user',
  args,
  examples: ['- k3s_user_kubectl:\n', '- k3s_user_kubectl: {state: absent}\n'],
  alters: ['user'],
  mayImpact({ state }, host) {
    const { role, settings } = k3sNode(host);
    const name = loginName(host);
    if (state === 'absent' || role !== 'server' || !settings.userKubectl || name === 'root') return [];
    // The copy follows the server's kubeconfig, which k3s may write anew when it starts.
    return [
      impactCheck({ user: ask(userKubectl(name)) }, ({ user }) =>
        user === undefined ? {} : { shortDiff: filesDiff(user, false) },
      ),
    ];
  },
  look(_args, host) {
    const node = k3sNode(host);
    const needsCopy = node.settings.userKubectl && loginName(host) !== 'root';
    return {
      user: ask(userKubectl(loginName(host))),
      kubeconfig: (needsCopy ? ask : askStable)(serverKubeconfig),
      service: askService(node),
    };
  },
  plan(observed, args, host): Plan<Observed> {
    const { role, settings } = k3sNode(host);
    const name = loginName(host);
    const { user, kubeconfig } = observed;
    const isAbsent = args.state === 'absent';
    if (role !== 'server' || (!settings.userKubectl && !isAbsent)) return unchanged('user_kubectl is off');
    if (name === 'root') return unchanged('root needs no copy');
    if (user === undefined) return unchanged(`there is no user ${name}`);
    if (isAbsent) return withoutCopy(user, kubeconfig, name);
    if (kubeconfig === undefined) return unchanged('the server has no kubeconfig yet');
    const desired = sha256Of(kubeconfig.reveal());
    const config = configOf(user);
    const profile = posix.join(user.home, '.bashrc');
    const write = configWrite(user, name, kubeconfig);
    const rightConfig = user.configSha256 === desired;
    const isExposed = isOpenToOthers(user, write);
    const rightProfile = !needsExportLine(user);
    if (rightConfig && !isExposed && rightProfile) return unchanged(`${name} can use kubectl`);
    const text = `${user.profile === '' || user.profile.endsWith('\n') ? user.profile : `${user.profile}\n`}${exportLine}\n`;
    const writes = [
      ...(rightConfig ? [] : [{ ...write, backup: user.hasOtherClusters === true }]),
      ...(rightProfile ? [] : [profileWrite(user, name, text)]),
    ];
    // Before the backup, which gets the mode of the file.
    const restrict: Run = {
      kind: 'run',
      what: `make ${write.path} private`,
      danger: 'none',
      script: sh`chown ${name}:${user.group} ${write.path} && chmod 600 ${write.path}`,
    };
    return change(
      !rightConfig
        ? `${config} is not the server's kubeconfig`
        : isExposed
          ? `other users have access to ${config}`
          : `${profile} does not set KUBECONFIG`,
      [
        {
          kind: 'run',
          what: `make ${posix.dirname(config)}`,
          subject: dangerSubject('new-directory', posix.dirname(config)),
          script: sh`[ -d ${posix.dirname(config)} ] || install -d -m 0700 -o ${name} -g ${user.group} ${posix.dirname(config)}`,
        },
        ...(isExposed ? [restrict] : []),
        ...writes,
      ],
      {
        shortDiff: filesDiff(user, rightConfig),
        touches: touchesOf(user),
        after: {
          user: { group: user.group, home: user.home, configSha256: desired, profile: text },
        },
        ...(isExposed && {
          warning: kubeconfigExposed({ path: config, mode: user.configAccess?.attributes?.mode ?? '' }),
        }),
      },
    );
  },
});

export function configOf({ home }: UserKubectl): string {
  return posix.join(home, '.kube', 'config');
}

/** Follows a link only to a file of the user. Any other, such as the k3s.yaml of the server, must not become the user's. */
export function configWrite(user: UserKubectl, name: string, content: Secret): Write {
  const { target, attributes, isReadOnly } = user.configAccess ?? {};
  const isOwn = isReadOnly !== true && (attributes?.owner ?? name) === name;
  const path = (isOwn ? target : undefined) ?? configOf(user);
  return { kind: 'write', path, content, mode: '0600', owner: name, group: user.group };
}

function isOpenToOthers(user: UserKubectl, { path }: Write): boolean {
  const { target = path, attributes, isReadOnly } = user.configAccess ?? {};
  return (
    target === path && isReadOnly !== true && (Number.parseInt(attributes?.mode ?? '0', 8) & 0o066) !== 0
  );
}

function profileWrite({ home, group, profileAccess }: UserKubectl, owner: string, content: string): Write {
  const path = posix.join(home, '.bashrc');
  return keepingAccess({ kind: 'write', path, content, mode: '0644', owner, group }, profileAccess);
}

function touchesOf(user: UserKubectl): readonly string[] {
  return [
    configOf(user),
    posix.join(user.home, '.bashrc'),
    user.configAccess?.target,
    user.profileAccess?.target,
  ].flatMap((path) => (path === undefined ? [] : touchesOfPath(path)));
}

/** A .bashrc that cannot be written, such as a link into the Nix store, stays as it is. */
function needsExportLine({ profile, profileAccess }: UserKubectl): boolean {
  return profileAccess?.isReadOnly !== true && !profile.split('\n').includes(exportLine);
}

/** The files of the user that are written. */
function filesDiff(user: UserKubectl, hasRightConfig: boolean): readonly ShortDiff[] {
  const file = (name: string, exists: boolean): ShortDiff => {
    const path = posix.join(user.home, name);
    return { subject: path, syntax: 'item', before: exists ? path : undefined, after: path };
  };
  return [
    ...(hasRightConfig ? [] : [file('.kube/config', user.configSha256 !== '')]),
    ...(needsExportLine(user) ? [file('.bashrc', user.profile !== '')] : []),
  ];
}

/**
 * Removes only the copy of the server's kubeconfig and the line in .bashrc. This must happen before k3s is removed,
 * because the copy is recognized by the server's file.
 */
function withoutCopy(user: UserKubectl, kubeconfig: Secret | undefined, name: string): Plan<Observed> {
  const config = configOf(user);
  const profile = posix.join(user.home, '.bashrc');
  if (user.configSha256 === '') return unchanged(`${name} has no kubeconfig`);
  if (kubeconfig === undefined || user.configSha256 !== sha256Of(kubeconfig.reveal()))
    return unchanged(`${config} is not a copy of the server's kubeconfig`);
  const lines = user.profile.split('\n');
  const kept = lines.filter((line) => line !== exportLine).join('\n');
  return change(
    `${config} is a copy of the kubeconfig of this server`,
    [
      {
        kind: 'run',
        what: `remove ${config}`,
        danger: 'none',
        checksFirst: true,
        script: sh`[ ! -e ${config} ] || { sum=$(sha256sum < ${config}) && [ "\${sum%% *}" = ${user.configSha256} ]; } || exit ${changedMeanwhile}
rm -f ${configWrite(user, name, kubeconfig).path}`,
      },
      {
        kind: 'run',
        what: `remove ${posix.dirname(config)} if it is empty`,
        subject: dangerSubject('empty-directory', posix.dirname(config)),
        script: sh`rmdir ${posix.dirname(config)} 2> /dev/null; true`,
      },
      ...(kept === user.profile || user.profileAccess?.isReadOnly === true
        ? []
        : [
            kept === '' && user.profileAccess?.target === undefined
              ? { kind: 'remove' as const, path: profile, danger: 'none' as const }
              : profileWrite(user, name, kept),
          ]),
    ],
    {
      touches: touchesOf(user),
      after: { user: { ...user, configSha256: '', profile: kept } },
    },
  );
}
