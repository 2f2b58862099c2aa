import { h, type VNode } from 'preact';
import { memo } from 'preact/compat';
import { draw } from '../../drawing/draw.ts';
import type { Drawing } from '../../drawing/geometry.ts';

/** The shapes or the labels of a chart. Highlighted arrows are drawn between these two layers. */
export const StaticLayer = memo(
  ({ drawing, part }: { readonly drawing: Drawing; readonly part: 'shapes' | 'labels' }) => (
    <g>{draw<VNode>(drawing, (name, attributes, ...children) => h(name, attributes, ...children))[part]}</g>
  ),
);
