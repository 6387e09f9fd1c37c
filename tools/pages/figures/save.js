// Saves a chart as SVG, and its data as CSV.

/** @typedef {(string | number | null | undefined)[][]} Rows the first one has the headings */
/** @typedef {{name: string, stroke: string, dashed?: boolean}} LegendEntry */
/** @typedef {{legend?: LegendEntry[], canvas?: HTMLCanvasElement}} Beside what the page shows outside the SVG element */

const SAVED_STYLES = ['fill', 'stroke', 'stroke-width', 'opacity', 'paint-order', 'visibility'];
const SAVED_FONT = ['font-family', 'font-size', 'font-weight'];

/**
 * @param {Rows} rows
 * @returns {string}
 */
function csvText(rows) {
  /** @type {(value: Rows[0][0]) => string} */
  const cell = (value) => {
    if (typeof value !== 'string') return Number.isFinite(value) ? String(Number(Number(value).toPrecision(12))) : '';
    // A spreadsheet must not take a text for a formula.
    const text = /^[=+\-@\t\r]/.test(value) ? `'${value}` : value;
    return text !== value || /[,"\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  };
  return rows.map((row) => `${row.map(cell).join(',')}\n`).join('');
}

/**
 * @param {SVGElement} svg
 * @param {string} title
 * @param {Beside} beside
 * @returns {string} a file with the light colours and its title, which needs no style sheet
 */
function svgText(svg, title, {legend = [], canvas}) {
  const box = /** @type {SVGSVGElement} */ (svg).viewBox.baseVal;
  const [width, bottom] = box.width > 0 ? [box.width, box.height] : [svg.clientWidth, svg.clientHeight];
  const height = bottom + 18 * legend.length;
  const top = 24;
  document.documentElement.classList.add('light');
  const added = el('g', {}, svg);
  el('text', {x: 4, y: -8, class: 'strong'}, added, title);
  legend.forEach(({name, stroke, dashed}, i) => {
    const y = bottom + 8 + 18 * i;
    el('path', {d: `M8 ${y}h22`, stroke, 'stroke-width': 2, 'stroke-dasharray': dashed ? '4 3' : 'none'}, added);
    el('text', {x: 36, y: y + 4}, added, printable(name, 80));
  });
  const copy = /** @type {SVGElement} */ (svg.cloneNode(true));
  const originals = svg.querySelectorAll('*');
  copy.querySelectorAll('*').forEach((node, i) => {
    if (node.tagName === 'title') node.textContent = printable(node.textContent ?? '');
    const style = getComputedStyle(originals[i]);
    for (const name of ['class', 'style', 'href']) node.removeAttribute(name);
    for (const name of [...SAVED_STYLES, ...(['text', 'tspan'].includes(node.tagName) ? SAVED_FONT : [])])
      node.setAttribute(name, style.getPropertyValue(name));
  });
  added.remove();
  if (canvas) copy.prepend(el('image', {width, height: bottom, href: canvas.toDataURL()}));
  copy.prepend(el('title', {}, null, title), el('rect', {y: -top, width, height: height + top, fill: computedColour('--page')}));
  document.documentElement.classList.remove('light');
  copy.removeAttribute('aria-label');
  return new XMLSerializer().serializeToString(finish(copy, {width, height: height + top, viewBox: `0 ${-top} ${width} ${height + top}`}, null, null));
}

/**
 * Adds the two buttons of a chart.
 * @param {Element} parent
 * @param {SVGElement} svg
 * @param {string} name of the chart
 * @param {() => Rows} rows
 * @param {Beside} [beside]
 */
function offerSaving(parent, svg, name, rows, beside = {}) {
  const title = printable(name, 100);
  const place = html('p', {class: 'save'}, parent);
  /** @type {[format: string, type: string, text: () => string][]} */
  const formats = [['SVG', 'image/svg+xml', () => svgText(svg, title, beside)], ['CSV', 'text/csv', () => csvText(rows())]];
  for (const [format, type, text] of formats) {
    html('button', {'aria-label': `Save ${title} as ${format}`}, place, `Save ${format}`).onclick = (event) => {
      if (event.detail > 1) return;
      const href = URL.createObjectURL(new Blob([text()], {type}));
      html('a', {href, download: `${title.match(/[\p{L}\p{N}]+/gu)?.join('-') ?? 'chart'}.${format}`.toLowerCase()}).click();
      URL.revokeObjectURL(href);
    };
  }
}
