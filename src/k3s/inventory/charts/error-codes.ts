import { declareError } from '../../../core/declare-error.ts';
import { variableType } from '../../../engine/hosts/error-codes.ts';

export const chartSettingInvalid = declareError('CHART_SETTING', {
  explanation: 'An entry of `charts` is not valid, or does not fit the other charts or the cluster.',
  message: ({ chart, reason }: { chart: string; reason: string; correction?: string }) =>
    `the chart ${chart} ${reason}`,
  fix: ({ correction }) => correction ?? 'Correct it; docs/services.md lists the chart settings.',
  example: { chart: 'podinfo', reason: 'has state: removed', correction: 'Write present or absent.' },
});

/** `reason` begins with the name of the chart. */
export const chartConflict = chartSettingInvalid.variant({
  message: ({ reason }: { reason: string; correction: string }) => `the chart ${reason}`,
  fix: ({ correction }) => correction,
  example: {
    reason: 'rancher needs cert-manager, which comes after it',
    correction: 'Move cert-manager before it.',
  },
});

export const chartNameTwice = chartSettingInvalid.variant({
  message: ({ chart }: { chart: string }) => `two charts have the name ${chart}`,
  fix: 'Rename one of them, and set `chart` to the name of the chart in its repository.',
  example: { chart: 'podinfo' },
});

export const chartNotDict = chartSettingInvalid.variant({
  message: ({ index }: { index: number }) => `charts[${index}] is not a dict`,
  fix: 'Write for example {name: "podinfo", repository: "https://charts.example.org"}.',
  example: { index: 0 },
});

export const chartsNotList = variableType.variant({
  message: '"charts" must be a list',
  fix: 'Begin each chart with a hyphen: - name: podinfo',
});
