/** Scripts that give a node pods and volumes. They follow `podHost`. */
import { readFileSync } from 'node:fs';
import { sh } from '../../../src/core/shell.ts';

export const podHost: string = readFileSync(new URL('pod-host.sh', import.meta.url), 'utf8');

interface Settings {
  readonly signal?: string;
  readonly grace?: number;
  readonly preStop?: object;
}

/** Like Go's encoder. */
const json = (value: object): string =>
  JSON.stringify(value).replace(/[<>&]/g, (sign) => `\\u00${sign.charCodeAt(0).toString(16)}`);

/** The script that starts the only container of the pod with the UID `name`. */
export function pod(
  name: string,
  script: string,
  { signal = '', grace = 60, preStop }: Settings = {},
): string {
  const Config = {
    envs: [{ key: 'DECOY', value: '"StopSignal":"SIGKILL"' }],
    labels: { 'io.kubernetes.pod.uid': name },
    annotations: {
      'io.kubernetes.container.ports': json([
        { name: 'web', containerPort: 80 },
        { name: 'admin', containerPort: 9901 },
      ]),
      'io.kubernetes.container.preStopHandler': preStop && json(preStop),
      'io.kubernetes.pod.terminationGracePeriod': String(grace),
    },
  };
  const ID = `container-${name}`;
  const metadata = json({ Version: 'v1', Metadata: { ID, Config, StopSignal: signal } });
  return sh`container ${ID} ${metadata} ${`${script}; idle`}`.text;
}

export const volume = (name: string, plugin = 'csi', kubelet = '/var/lib/kubelet'): string =>
  `${kubelet}/pods/${name}/volumes/kubernetes.io~${plugin}/data`;
export const attach = (path: string): string => `mkdir -p ${path}; mount --bind /srv/disk ${path}`;
