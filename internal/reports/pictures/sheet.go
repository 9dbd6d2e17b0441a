package pictures

import (
	"bytes"
	"fmt"
	"image/color"
	"regexp"
	"strings"
	"sync"

	"codeberg.org/go-fonts/liberation/liberationsansbold"
	"codeberg.org/go-fonts/liberation/liberationsansregular"
	xfont "golang.org/x/image/font"
	"golang.org/x/image/font/opentype"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/vgimg"
	"gonum.org/v1/plot/vg/vgsvg"
)

// pt is a length or a place on a sheet, in points: 600 of them are 800 pixels.
type pt = vg.Length

const (
	sheetWidth pt  = 600
	resolution int = 96 // pixels an inch
)

// Inks differ in how dark they are too, and no meaning rests on the ink alone.
var (
	black  = color.RGBA{0x11, 0x18, 0x20, 0xff}
	grey   = color.RGBA{0x5c, 0x66, 0x70, 0xff}
	pale   = color.RGBA{0xd9, 0xdd, 0xe1, 0xff}
	white  = color.RGBA{0xff, 0xff, 0xff, 0xff}
	shade  = color.NRGBA{0xd0, 0x8a, 0x1c, 0x38} // over which everything else stays legible
	brown  = color.RGBA{0x8a, 0x55, 0x00, 0xff}
	navy   = color.RGBA{0x1d, 0x4e, 0x89, 0xff}
	blue   = color.RGBA{0x2f, 0x73, 0xb8, 0xff}
	orange = color.RGBA{0xc4, 0x4f, 0x00, 0xff}
	red    = color.RGBA{0xa3, 0x0d, 0x1f, 0xff}
)

// typeface returns a function that parses the font at its first call, because most processes draw nothing.
func typeface(bold bool, size pt) func() *font.Face {
	ttf, weight := liberationsansregular.TTF, xfont.WeightNormal
	if bold {
		ttf, weight = liberationsansbold.TTF, xfont.WeightBold
	}
	return sync.OnceValue(func() *font.Face {
		parsed, err := opentype.Parse(ttf)
		if err != nil {
			panic(err) // the font is compiled in
		}
		name := font.Font{Typeface: "Liberation", Variant: "Sans", Weight: weight, Size: size}
		return &font.Face{Font: name, Face: parsed}
	})
}

var (
	heading  = typeface(true, 12)
	plain    = typeface(false, 9)
	emphasis = typeface(true, 9)
)

// sheet is the canvas of a picture, in both formats at once or as a vector only. Its origin is at the top left.
type sheet struct {
	vg.Canvas
	vector *vgsvg.Canvas
	raster *vgimg.Canvas
	height pt
	widths []pt // of the texts, in order
}

func newSheet(height pt, raster bool) *sheet {
	s := &sheet{vector: vgsvg.New(sheetWidth, height), height: height}
	s.Canvas = s.vector
	s.box(white, 0, 0, sheetWidth, height) // the raster begins white
	if raster {
		s.raster = vgimg.NewWith(vgimg.UseWH(sheetWidth, height), vgimg.UseDPI(resolution))
		s.Canvas = vg.MultiCanvas(s.vector, s.raster)
	}
	return s
}

// at turns a place on the sheet into one of the library, whose origin is at the bottom.
func (s *sheet) at(x, y pt) vg.Point { return vg.Point{X: x, Y: s.height - y} }

func (s *sheet) rectangle(x, y, w, h pt) vg.Rectangle {
	return vg.Rectangle{Min: s.at(x, y+h), Max: s.at(x+w, y)}
}

func (s *sheet) box(ink color.Color, x, y, w, h pt) {
	s.SetColor(ink)
	s.Fill(s.rectangle(x, y, w, h).Path())
}

// fill draws a filled shape by its corners.
func (s *sheet) fill(ink color.Color, corners ...[2]pt) {
	var path vg.Path
	path.Move(s.at(corners[0][0], corners[0][1]))
	for _, c := range corners[1:] {
		path.Line(s.at(c[0], c[1]))
	}
	path.Close()
	s.SetColor(ink)
	s.Fill(path)
}

// pen is how a line is drawn.
type pen struct {
	ink   color.Color
	width pt
	dash  []vg.Length
}

func (s *sheet) stroke(p pen, path vg.Path) {
	if len(path) == 0 {
		return
	}
	s.SetColor(p.ink)
	s.SetLineWidth(p.width)
	s.SetLineDash(p.dash, 0)
	s.Stroke(path)
}

func (s *sheet) line(p pen, x1, y1, x2, y2 pt) {
	var path vg.Path
	s.addLine(&path, x1, y1, x2, y2)
	s.stroke(p, path)
}

// addLine adds a line to a path: one path is much smaller than several lines.
func (s *sheet) addLine(path *vg.Path, x1, y1, x2, y2 pt) {
	path.Move(s.at(x1, y1))
	path.Line(s.at(x2, y2))
}

// frame draws the outline of a box.
func (s *sheet) frame(p pen, x, y, w, h pt) {
	s.stroke(p, s.rectangle(x, y, w, h).Path())
}

// text writes a text whose baseline is at y. Share is the part of it that is left of x: 0, 0.5 or 1.
func (s *sheet) text(face *font.Face, ink color.Color, x, y pt, share float64, text string) {
	width := face.Width(text)
	s.widths = append(s.widths, width)
	s.SetColor(ink)
	s.FillString(*face, s.at(x-pt(share)*width, y), text)
}

// fitting cuts a text so that it is no wider than width.
func fitting(face *font.Face, text string, width pt) string {
	if face.Width(text) <= width {
		return text
	}
	runes := []rune(text)
	for len(runes) > 0 && face.Width(string(runes)+"…") > width {
		runes = runes[:len(runes)-1]
	}
	return string(runes) + "…"
}

// wrapped breaks a text between words into at most that number of lines, each no wider than width.
func wrapped(face *font.Face, text string, width pt, most int) []string {
	var lines []string
	for len(lines) < most-1 && face.Width(text) > width {
		end := len(text)
		for end > 0 && face.Width(text[:end]) > width {
			end = strings.LastIndexByte(text[:end], ' ')
		}
		if end <= 0 {
			break
		}
		lines, text = append(lines, text[:end]), text[end+1:]
	}
	return append(lines, fitting(face, text, width))
}

// svg returns the vector picture. Where the font is missing, each text has its width all the same.
func (s *sheet) svg() ([]byte, error) {
	var b bytes.Buffer
	if _, err := s.vector.WriteTo(&b); err != nil {
		return nil, fmt.Errorf("write SVG: %w", err)
	}
	const text = "\n<text " // the library escapes a line end within a text
	parts := bytes.Split(b.Bytes(), []byte(text))
	svg := parts[0]
	for i, part := range parts[1:] {
		svg = fmt.Appendf(svg, `%stextLength="%.1f" lengthAdjust="spacingAndGlyphs" %s`, text, s.widths[i].Points(), part)
	}
	svg = bytes.ReplaceAll(svg, []byte(`font-family:Liberation Sans;`),
		[]byte(`font-family:Liberation Sans,Arial,Helvetica,sans-serif;`))
	return styles.ReplaceAllFunc(svg, attributes), nil
}

var styles = regexp.MustCompile(`style="[^"]*"`)

// attributes turns a style into attributes of the same names, which servers do not forbid.
func attributes(style []byte) []byte {
	var list []string
	for property := range strings.SplitSeq(string(style[len(`style="`):len(style)-1]), ";") {
		if name, value, ok := strings.Cut(property, ":"); ok {
			list = append(list, strings.TrimSpace(name)+`="`+strings.TrimSpace(value)+`"`)
		}
	}
	return []byte(strings.Join(list, " "))
}
