<office:document-styles office:version="1.2"
    xmlns:office="urn:oasis:names:tc:opendocument:xmlns:office:1.0"
    xmlns:style="urn:oasis:names:tc:opendocument:xmlns:style:1.0"
    xmlns:text="urn:oasis:names:tc:opendocument:xmlns:text:1.0"
    xmlns:fo="urn:oasis:names:tc:opendocument:xmlns:xsl-fo-compatible:1.0">
  <office:styles>
    <style:default-style style:family="paragraph">
      <style:paragraph-properties fo:orphans="2" fo:widows="2"/>
      <style:text-properties fo:font-family="Arial" fo:font-size="11pt" fo:language="LANGUAGE"/>
    </style:default-style>
    <style:style style:name="Text_20_body" style:display-name="Text body" style:family="paragraph">
      <style:paragraph-properties fo:margin-bottom="2mm" fo:line-height="115%"/>
    </style:style>
    <style:style style:name="Title" style:family="paragraph">
      <style:paragraph-properties fo:margin-bottom="5mm"/>
      <style:text-properties fo:font-size="18pt" fo:font-weight="bold"/>
    </style:style>
    <style:style style:name="Heading_20_1" style:display-name="Heading 1" style:family="paragraph"
        style:default-outline-level="1">
      <style:paragraph-properties fo:margin-top="6mm" fo:margin-bottom="2mm" fo:keep-with-next="always"/>
      <style:text-properties fo:font-size="13pt" fo:font-weight="bold"/>
    </style:style>
    <style:style style:name="Heading_20_2" style:display-name="Heading 2" style:family="paragraph"
        style:default-outline-level="2">
      <style:paragraph-properties fo:margin-top="7mm" fo:margin-bottom="2mm" fo:keep-with-next="always"
          fo:padding-top="2mm" fo:border-top="0.5pt solid #888888"/>
      <style:text-properties fo:font-size="12pt" fo:font-weight="bold"/>
    </style:style>
    <style:style style:name="Notice" style:family="paragraph">
      <style:paragraph-properties fo:margin-top="2mm" fo:margin-bottom="4mm"/>
      <style:text-properties fo:font-size="9pt" fo:font-style="italic" fo:color="#555555"/>
    </style:style>
    <style:style style:name="Footer" style:family="paragraph">
      <style:paragraph-properties fo:text-align="center"/>
      <style:text-properties fo:font-size="9pt"/>
    </style:style>
    <style:style style:name="Strong_20_Emphasis" style:display-name="Strong Emphasis" style:family="text">
      <style:text-properties fo:font-weight="bold"/>
    </style:style>
    <style:style style:name="Emphasis" style:family="text">
      <style:text-properties fo:font-style="italic"/>
    </style:style>
    <text:list-style style:name="Bullets">
      <text:list-level-style-bullet text:level="1" text:bullet-char="•">
        <style:list-level-properties text:space-before="2mm" text:min-label-width="5mm"/>
      </text:list-level-style-bullet>
    </text:list-style>
  </office:styles>
  <office:automatic-styles>
    <style:page-layout style:name="A4">
      <style:page-layout-properties fo:page-width="210mm" fo:page-height="297mm" fo:margin-top="22mm"
          fo:margin-bottom="15mm" fo:margin-left="22mm" fo:margin-right="22mm"/>
      <style:footer-style><style:header-footer-properties fo:margin-top="5mm"/></style:footer-style>
    </style:page-layout>
  </office:automatic-styles>
  <office:master-styles>
    <style:master-page style:name="Standard" style:page-layout-name="A4">
      <style:footer>
        <text:p text:style-name="Footer"><text:page-number text:select-page="current">1</text:page-number></text:p>
      </style:footer>
    </style:master-page>
  </office:master-styles>
</office:document-styles>
