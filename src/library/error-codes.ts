import { declareError } from '../core/declare-error.ts';
import { listed } from '../core/words.ts';

export const aborted = declareError('ABORTED', {
  explanation:
    'The `signal` of a library call was aborted. The running actions have finished, and no other one was started.',
  message: 'the operation was aborted',
  fix: 'Call it again to resume: it continues where it stopped.',
});

export const planNotConfirmed = declareError('NOT_CONFIRMED', {
  explanation: 'The `confirm` callback of a library call returned something other than `true`.',
  message: 'the plan was not confirmed, and nothing was changed',
  fix: 'Return true from `confirm` to apply it.',
});

/** A function of the library, and the names of its options. */
interface Signature {
  readonly call: string;
  readonly options: readonly string[];
}

const statusSignature: Signature = { call: 'status', options: ['emit', 'signal', 'waitMs'] };

function knownOptions({ options }: Signature): string {
  return `Its options are ${listed(options)}.`;
}

export const optionUnknown = declareError('OPTION_INVALID', {
  explanation:
    'A function of the library was called with an unknown option, without a required one, or with an argument of the wrong type.',
  message: ({ call, name }: Signature & { name: string }) => `${call}(): there is no option "${name}"`,
  fix: knownOptions,
  example: { ...statusSignature, name: 'timeout' },
});

export const optionMissing = optionUnknown.variant({
  message: ({ call, name }: Signature & { name: string }) => `${call}(): the option "${name}" is required`,
  fix: knownOptions,
  example: { call: 'reset', options: ['emit', 'signal', 'confirm', 'clusterName'], name: 'confirm' },
});

export const optionOfWrongType = optionUnknown.variant({
  message: ({ call, name, type }: Signature & { name: string; type: string }) =>
    `${call}(): the option "${name}" must be ${type}`,
  fix: knownOptions,
  example: { ...statusSignature, name: 'waitMs', type: 'a number above 0' },
});

export const clusterNotLoaded = optionUnknown.variant({
  message: ({ call }: { call: string }) => `${call}(): the first argument is not a loaded cluster`,
  fix: 'Pass the result of `await loadCluster(…)`.',
  example: { call: 'plan' },
});

export const optionsNotAnObject = optionUnknown.variant({
  message: ({ call }: Signature) => `${call}(): the options must be an object`,
  fix: knownOptions,
  example: statusSignature,
});

const usePlainData = 'Use only plain objects, arrays, strings, finite numbers, booleans and null.';

function kindOf(value: unknown): string {
  if (value === undefined || typeof value === 'number') return String(value);
  return typeof value === 'object' ? 'an instance of a class' : `a ${typeof value}`;
}

export const valueNotPlainData = declareError('INVENTORY_OBJECT', {
  explanation: 'An inventory object that was passed to the library contains a value that is not plain data.',
  message: ({ path, value }: { path: string; value: unknown }) => `${path} is ${kindOf(value)}`,
  fix: usePlainData,
  example: { path: 'inventory.k3s_cluster.vars.api_port', value: Number.NaN },
});

export const inventoryNotAnObject = valueNotPlainData.variant({
  message: ({ name }: { name: string }) => `${name} must be a path or a plain object`,
  fix: usePlainData,
  example: { name: 'inventory' },
});

export const valueContainsItself = valueNotPlainData.variant({
  message: ({ path }: { path: string }) => `${path} contains itself`,
  fix: usePlainData,
  example: { path: 'inventory.k3s_cluster.vars.parent' },
});

export const snapshotNotListed = declareError('SNAPSHOT_NOT_LISTED', {
  explanation: '`saveSnapshot` cannot return the name of the snapshot that it has saved.',
  message: 'the snapshot was saved, but its server did not list it afterwards',
  fix: 'List the snapshots to find its name.',
});
