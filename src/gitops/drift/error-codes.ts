import { declareError } from '../../core/declare-error.ts';
import { nameList } from '../../core/wording.ts';

const reportStates = {
  empty: 'it is empty',
  'not JSON': 'it is cut off or damaged',
  'other kind': 'it was not written by fleet drift',
};

const restoreReport = 'Restore the last good copy, or delete the file: then all drift counts as new.';

export const driftReportUnusable = declareError('DRIFT_REPORT', {
  explanation: 'The file that stores the last drift check is empty, damaged, or not a drift report.',
  message: ({ path, state }: { path: string; state: keyof typeof reportStates }) =>
    `the drift report ${path} cannot be used: ${reportStates[state]}`,
  fix: restoreReport,
  example: { path: 'drift.json', state: 'not JSON' },
});

export const driftReportInvalid = driftReportUnusable.variant({
  message: ({ path, reason }: { path: string; reason: string }) =>
    `the drift report ${path} cannot be used: ${reason}`,
  fix: restoreReport,
  example: { path: 'drift.json', reason: '/salt must be string' },
});

export const driftReportTooNew = declareError('DRIFT_REPORT_FORMAT', {
  explanation:
    'A newer version of fleet has written the drift report, in a format that this one cannot read.',
  message: ({ path, format, known }: { path: string; format: number; known: number }) =>
    `the drift report ${path} has format ${format}, and this fleet knows only format ${known}`,
  fix: 'Use the fleet that wrote it or a newer one, or name another file with --report.',
  example: { path: 'drift.json', format: 2, known: 1 },
});

export const driftReportOfOtherClusters = declareError('DRIFT_REPORT_OTHER', {
  explanation:
    'The drift report holds the last check of other clusters, whose known drift would be lost if it were overwritten.',
  message: ({
    path,
    reported,
    checked,
    isAlone,
  }: {
    path: string;
    reported: readonly string[];
    checked: readonly string[];
    /** One cluster is checked, and the report has several. */
    isAlone: boolean;
  }) =>
    `the drift report ${path} belongs to ${nameList(reported)}, not to ${nameList(checked)}${isAlone ? ' alone' : ''}`,
  fix: 'Name another file with --report, or check all of its clusters with --all. If the cluster was only renamed or has new machines, delete the file: then all drift counts as new.',
  example: { path: 'drift.json', reported: ['shop-01'], checked: ['shop-02'], isAlone: false },
});
