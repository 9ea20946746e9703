import { assignmentsOf } from '../../ansible/facts/answer-lines.ts';
import { type HostName, hostName } from '../../ansible/facts/host-name.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { nodeNameProblem } from '../rules/node-name.ts';
import { nodeNamePath } from '../rules/paths.ts';

/** The host name, and the Node name, which differs from it after the host was renamed. */
export interface NodeIdentity extends HostName {
  /** The name of the host's Node; `undefined` if the host has not joined a cluster. */
  readonly registered?: string | undefined;
  /** The name in `nodeNamePath`. */
  readonly pinned?: string | undefined;
  /** Whether /etc/hostname was written after k3s last started. */
  readonly isOnDiskNewer?: boolean;
}

/** k3s requests this certificate for `system:node:NAME` at every start. Source: pkg/agent/config of k3s. */
export function kubeletCertificatePath(dataDirectory: string): string {
  return `${dataDirectory}/agent/client-kubelet.crt`;
}

/** Decodes the first PEM block, because hosts need not have openssl. In DER, the byte before a string is its length. */
const commonNameProgram = `/^-----END/ { exit }
!/^-----/ { for (i = 1; i <= length($0); i++) {
  digit = index("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/", substr($0, i, 1)) - 1
  if (digit < 0) continue
  rest = rest * 64 + digit; unit = (unit ? unit : 1) * 64
  if (unit < 256) continue
  unit /= 256; byte[++count] = int(rest / unit); rest %= unit
  text = text sprintf("%c", (byte[count] > 31 && byte[count] < 127) ? byte[count] : 63)
} }
END { at = index(text, "system:node:"); if (at) printf "%s", substr(text, at + 12, byte[at - 1] - 12) }`;

/** Prints the Node name in the kubelet's certificate, without a line end. Needs neither the API nor a running k3s. */
export function certifiedNodeName(dataDirectory: string): ShellScript {
  return sh`awk ${commonNameProgram} ${kubeletCertificatePath(dataDirectory)} 2> /dev/null`;
}

/** A certificate without a node password was left on a data disk by an earlier installation, and does not count. */
export function nodeIdentity(dataDirectory: string): Fact<NodeIdentity> {
  return {
    key: `k3s:identity:${dataDirectory}`,
    sh: sh`${hostName.sh}
if [ -s /etc/rancher/node/password ]; then
  printf Certified=; ${certifiedNodeName(dataDirectory)}; echo
  [ ! /etc/hostname -nt ${kubeletCertificatePath(dataDirectory)} ] || echo OnDiskNewer=yes
fi
[ ! -r ${nodeNamePath} ] || sed -n 's/^node-name: */Pinned=/p' ${nodeNamePath}`,
    parse: (answer) => {
      const values = new Map(assignmentsOf(answer.stdout));
      const pinned = validName(values.get('Pinned')?.replace(/["'\s]/g, ''));
      return {
        ...hostName.parse(answer),
        // `k3s certificate rotate` removes the certificate until the next start.
        registered: validName(values.get('Certified')) ?? pinned,
        pinned,
        isOnDiskNewer: values.has('OnDiskNewer'),
      };
    },
  };
}

/** k3s signs a certificate for any name, but Kubernetes registers only valid ones. */
function validName(name: string | undefined): string | undefined {
  return name && nodeNameProblem(name) === undefined ? name : undefined;
}
