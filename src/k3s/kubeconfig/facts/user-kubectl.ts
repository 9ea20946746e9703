import type { Secret } from '../../../core/secrets/secret.ts';
import { type ShellScript, sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { type FileAccess, fileAccessScript, parseFileAccess } from '../../facts/file-access.ts';
import { serverKubeconfig } from './kubeconfig.ts';

/** The kubectl settings of a user on a server. */
export interface UserKubectl {
  readonly group: string;
  readonly home: string;
  /** Empty if ~/.kube/config does not exist. */
  readonly configSha256: string;
  /** ~/.kube/config also has a cluster other than this server's. */
  readonly hasOtherClusters?: true;
  /** The text of ~/.bashrc. */
  readonly profile: string;
  readonly configAccess?: FileAccess;
  readonly profileAccess?: FileAccess;
}

/** `undefined` if there is no such user. */
export function userKubectl(name: string): Fact<UserKubectl | undefined> {
  return {
    key: `user-kubectl:${name}`,
    sh: sh`${findHome(name)}; id -gn "$name"; echo "$home"
if [ -e "$home/.kube/config" ]; then
  sum=$(sha256sum < "$home/.kube/config"); others=
  if grep -E '^[ -]*server:' "$home/.kube/config" | grep -Eqv '//(127\\.0\\.0\\.1|\\[::1\\]):'; then others=others; fi
  echo "\${sum%% *} $others"
else echo; fi
${fileAccessScript(sh`"$home/.kube/config"`)}
${fileAccessScript(sh`"$home/.bashrc"`)}
cat "$home/.bashrc" 2> /dev/null; true`,
    parse: ({ stdout }) => {
      const [group = '', home, config = '', configAccess = '', profileAccess = '', ...profile] =
        stdout.split('\n');
      if (home === undefined || home === '') return undefined;
      const [configSha256 = '', others] = config.split(' ');
      return {
        group,
        home,
        configSha256,
        ...(others === 'others' ? { hasOtherClusters: true } : {}),
        profile: profile.join('\n'),
        configAccess: parseFileAccess(configAccess),
        profileAccess: parseFileAccess(profileAccess),
      };
    },
  };
}

/** The text of a user's ~/.kube/config. */
export function userKubeconfig(name: string): Fact<Secret | undefined> {
  return {
    key: `user-kubeconfig:${name}`,
    sh: sh`${findHome(name)}; cat "$home/.kube/config" 2> /dev/null; true`,
    parse: serverKubeconfig.parse,
  };
}

/** Sets `$name` and `$home`, or exits if there is no such user. Source: `getent passwd`, or else /etc/passwd. */
function findHome(name: string): ShellScript {
  return sh`name=${name}; entry=$(getent passwd "$name" 2> /dev/null || grep "^$name:" /etc/passwd) || exit 0
home=\${entry#*:*:*:*:*:}; home=\${home%%:*}`;
}
