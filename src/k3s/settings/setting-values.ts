import { isIP } from 'node:net';
import { nearest } from '../../core/nearest.ts';
import { commaParts } from '../../core/words.ts';
import { componentNames, documentedComponents } from '../rules/addons.ts';
import { secretKeys } from '../rules/config-text.ts';
import { cronSchedule } from '../rules/cron-schedule.ts';
import { switchValue } from '../rules/effective-setting.ts';
import { invalidKubeletLabel, invalidTaint } from '../rules/kubelet-labels.ts';
import { switches } from '../rules/read-flags.ts';
import { type InvalidValue, uncheckedValue } from '../rules/setting-problem.ts';
import { isNewerThanKnown, maxTypoEdits } from '../rules/supported-releases.ts';
import { typographicIn } from '../rules/typographic.ts';
import { isBeforeMinor, type K3sVersion } from '../rules/version.ts';
import { duration, invalidArgument, wholeNumber } from './component-arguments.ts';

/** The valid values of a setting, and removed values with the first minor version without them and their replacement. */
interface Choice {
  readonly now: readonly string[];
  readonly gone?: Readonly<Record<string, { readonly until: string; readonly instead: string }>>;
  /** False if k3s starts with any other value. */
  readonly isFatal: boolean;
}

/**
 * Sources: pkg/cli/cmds/server.go, pkg/agent/flannel/setup.go and `validateNetworkConfiguration` in pkg/cli/server/server.go of k3s.
 * @see https://docs.k3s.io/networking/basic-network-options
 */
const choices: Readonly<Record<string, Choice>> = {
  'flannel-backend': {
    now: ['vxlan', 'host-gw', 'wireguard-native', 'none', 'tailscale'],
    gone: {
      wireguard: { until: 'v1.26', instead: 'wireguard-native' },
      ipsec: { until: 'v1.27', instead: 'wireguard-native' },
    },
    isFatal: true,
  },
  'egress-selector-mode': { now: ['agent', 'cluster', 'pod', 'disabled'], isFatal: true },
  'secrets-encryption-provider': { now: ['aescbc', 'secretbox'], isFatal: true },
  'etcd-s3-bucket-lookup-type': { now: ['auto', 'dns', 'path'], isFatal: false },
};

const numbers = new Set(
  `https-listen-port supervisor-port apiserver-port advertise-port lb-server-port etcd-snapshot-retention
etcd-s3-retention v`.split(/\s+/),
);
const durations = new Set(['etcd-s3-timeout', 'etcd-snapshot-reconcile-interval']);
const addresses = new Set(['node-ip', 'node-external-ip']);

/** The values that Go's `strconv.ParseBool` accepts. */
const truthValue = /^(?:[01tTfF]|true|True|TRUE|false|False|FALSE)$/;

/** The entries of a value that `invalidValue` checks one by one. */
export function entriesOf(setting: string, value: string): readonly string[] {
  return ['node-label', 'node-taint', 'disable'].includes(setting) ? commaParts(value) : [value];
}

/**
 * The reason why k3s would reject or misread a value; `undefined` if it is valid.
 * The result contains no secret.
 * @param version of the node: a newer one than fleet knows can take more values
 */
export function invalidValue(setting: string, value: string, version: K3sVersion): InvalidValue | undefined {
  if (secretKeys.has(setting)) return undefined;
  const lookAlike = typographicIn(value);
  if (lookAlike !== undefined)
    return { because: `contains ${lookAlike.what}`, fix: `Write ${lookAlike.correct}`, isFatal: true };
  const choice = choices[setting];
  if (choice !== undefined) return value === '' ? undefined : invalidChoice(value, choice, version);
  if (setting === 'with-node-id' && switchValue(value) === 'true') return nodeId;
  if (switches.has(setting)) return truthValue.test(value) ? undefined : needs('true or false');
  if (numbers.has(setting)) return invalidNumber(setting, value);
  if (durations.has(setting))
    return duration.test(value) ? undefined : needs('a duration with a unit, for example 10m');
  if (/-arg$/.test(setting)) return invalidArgument(value);
  if (value === '') return undefined;
  if (setting === 'node-label') return invalidKubeletLabel(value);
  if (setting === 'node-taint') return invalidTaint(value);
  if (setting === 'disable') return invalidComponent(value, version);
  if (addresses.has(setting))
    return value.split(',').every((one) => isIP(one) !== 0)
      ? undefined
      : needs('IP addresses, separated by commas without spaces');
  return invalidFormat(setting, value);
}

/** The ID is generated when the node first starts, and fleet finds nodes by their names before that. */
const nodeId: InvalidValue = {
  because: 'adds a random number to the node name, so fleet could not find the node',
  fix: 'Set node-name instead, or hostname if two hosts have the same name.',
  isFatal: true,
};

function needs(what: string): InvalidValue {
  return { because: `must be ${what}`, fix: `Write ${what}.`, isFatal: true };
}

function invalidChoice(
  value: string,
  { now, gone = {}, isFatal }: Choice,
  version: K3sVersion,
): InvalidValue | undefined {
  const before = Object.hasOwn(gone, value) ? gone[value] : undefined;
  if (before !== undefined) {
    return isBeforeMinor(version, before.until)
      ? undefined
      : { because: `was removed in ${before.until}`, fix: `Write ${before.instead}.`, isFatal };
  }
  // Until v1.26 options could follow: wireguard-native=….
  const word = isBeforeMinor(version, 'v1.27') ? (value.split('=')[0] ?? value) : value;
  if (now.includes(word)) return undefined;
  const near = nearest(value, now);
  const isTypo = near !== undefined && nearest(value, now, maxTypoEdits) !== undefined;
  // Options after a known value were removed, and are nothing new.
  if (!isTypo && !value.includes('=') && isNewerThanKnown(version))
    return uncheckedValue(`one of ${now.join(', ')}`);
  return {
    because: `is not one of ${now.join(', ')}`,
    fix: near === undefined ? `Write one of ${now.join(', ')}.` : `Did you mean ${near}?`,
    isFatal,
  };
}

function invalidNumber(setting: string, value: string): InvalidValue | undefined {
  if (!wholeNumber.test(value)) return needs('a whole number');
  const isPort = setting.endsWith('-port');
  return isPort && !(Number(value) >= 0 && Number(value) <= 65_535)
    ? needs('a port from 1 to 65535')
    : undefined;
}

/** k3s also deletes custom manifests with a disabled name, so an unknown name may be intended. */
function invalidComponent(name: string, version: K3sVersion): InvalidValue | undefined {
  if (componentNames.includes(name)) return undefined;
  if (/\s/.test(name)) {
    return {
      because: `disables nothing: k3s looks for one component with this name`,
      fix: `Write ${name.split(/\s+/).join(',')}.`,
      isFatal: true,
    };
  }
  if (['network-policy', 'kube-proxy', 'helm-controller', 'cloud-controller', 'scheduler'].includes(name)) {
    return { because: 'disables nothing', fix: `Use the setting disable-${name}.`, isFatal: true };
  }
  const near = nearest(name, componentNames, name.length < 6 ? 1 : maxTypoEdits);
  if (near === undefined && isNewerThanKnown(version)) return uncheckedValue('a k3s component');
  return {
    because: `is not a k3s component (${documentedComponents.join(', ')})`,
    fix:
      near === undefined ? 'Remove it, unless it is the name of a custom manifest.' : `Did you mean ${near}?`,
    isFatal: near !== undefined,
  };
}

function invalidFormat(setting: string, value: string): InvalidValue | undefined {
  if (setting === 'server' && !/^https:\/\//i.test(value)) return needs('a URL that begins with https://');
  if (setting === 'service-node-port-range' && !/^\d+(?:[-+]\d+)?$/.test(value))
    return needs('a range of ports, for example 30000-32767');
  if (setting === 'system-default-registry' && /:\/\//.test(value))
    return {
      because: 'is a URL, not a registry host name',
      fix: `Write ${value.replace(/^.*:\/\//, '')}.`,
      isFatal: true,
    };
  if (setting === 'etcd-snapshot-schedule-cron' && cronSchedule(value) === undefined)
    return {
      because: 'is not a valid cron schedule, so k3s would take no snapshots',
      fix: "Write five fields, for example '0 */12 * * *'.",
      isFatal: false,
    };
  if (setting === 'write-kubeconfig-mode') return invalidMode(value);
  return undefined;
}

/** k3s reads the mode as octal, and keeps 0600 if it cannot. A mode of 0644 without quotes is the number 420 in YAML. */
function invalidMode(value: string): InvalidValue | undefined {
  const octal = /^\d+$/.test(value) ? Number(value).toString(8) : '';
  const isYamlOctal =
    /^[0-7]?[4-7][0-7]{2}$/.test(octal) && ['384', '416', '420', '438', '432', '436'].includes(value);
  if (isYamlOctal) {
    return {
      because: `is how YAML reads 0${octal} without quotes`,
      fix: `Write it in quotes: "0${octal}".`,
      isFatal: false,
    };
  }
  return /^(?:0o?)?[0-7]{3,4}$/.test(value)
    ? undefined
    : { because: 'is not an octal file mode', fix: 'Write for example "0644".', isFatal: true };
}
