import type { K3sArch } from '../rules/version.ts';

/** What is wrong with an image archive. `platforms` is a result of `platformsText`. */
export type ArchiveDefect =
  | { readonly kind: 'unusable'; readonly reason: string }
  | { readonly kind: 'misnamed' }
  | { readonly kind: 'other-architecture'; readonly platforms: string; readonly arch: K3sArch }
  | {
      readonly kind: 'partly-other-architecture';
      readonly images: readonly string[];
      readonly platforms: string;
      readonly arch: K3sArch;
    };

export interface DefectTexts {
  /** Without the file name: `it is empty`. */
  readonly because: string;
  readonly fix: string;
}

export const replaceArchive =
  'Download or save the archive again (docker save, ctr images export), or move the file out of airgap_dir.';

export function describeDefect(defect: ArchiveDefect): DefectTexts {
  switch (defect.kind) {
    case 'unusable':
      return { because: defect.reason, fix: replaceArchive };
    case 'misnamed':
      return {
        because: 'k3s imports no file with this ending, so it is not sent',
        fix: 'Name image archives .tar, .tar.zst, .tar.gz, .tar.bz2 or .tar.lz4, in lower case.',
      };
    case 'other-architecture':
      return {
        because: `its images are for ${defect.platforms}, not for ${defect.arch}`,
        fix: `Save the images for linux/${defect.arch}. If the archive is meant for other nodes, put their architecture into its name, as in app-arm64.tar.`,
      };
    case 'partly-other-architecture':
      return {
        because: `it has ${defect.images.join(', ')} for ${defect.platforms}, not for ${defect.arch}`,
        fix: `If pods with these images run on such nodes, save them for linux/${defect.arch}.`,
      };
  }
}
